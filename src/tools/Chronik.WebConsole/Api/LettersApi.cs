using System.Globalization;
using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using static Chronik.Http.HttpAudience;

namespace Chronik.WebConsole;

/// <summary>Lists dead letters, sends them back, and dismisses them.</summary>
/// <remarks>
/// A letter is open until it is handled, that is, sent back or dismissed. A list names the end offset of each partition. A change can pass
/// these ends back, so that it leaves out the letters that have arrived since.
/// </remarks>
internal static class LettersApi
{
    private const string AllPath = "topics/{topic}/dead-letters";
    private const string OnePath = AllPath + "/{partition}/{offset}";

    private static readonly ApiParameter Group = new("group", "string", "Only the letters of this group");
    private static readonly ApiParameter Again = new("again", "boolean", "true: also send letters that are handled");
    private static readonly ApiParameter AllGroups = new("all-groups", "boolean", "true: every group reads the record again");
    private static readonly ApiParameter Ends = new("ends", "string", "The ends of a list, with commas: leaves out later letters");

    private static readonly ApiParameter OnlyFailed =
        new("only-failed-group", "boolean", "true: accept that groups with other clients get the record, too");

    public static ApiRoute[] Routes() =>
    [
        ApiRoute.Get(KafkaClients, AllPath, "The newest open dead letters in a topic, and their numbers by group",
            ApiJson.Default.LetterList, ListAsync, QueuesApi.Limit, Group,
            new("handled", "boolean", "true: also letters that were sent back or dismissed"), new("filter", "string", RecordFilter.Forms)),
        ApiRoute.Change(KafkaClients, "POST", $"{AllPath}/resend", "Send the records of all open dead letters back to their groups",
            async call => await ResendAsync(call, await ChooseAllAsync(call)), Group, Ends, Again, OnlyFailed, AllGroups),
        ApiRoute.Change(KafkaClients, "POST", $"{OnePath}/resend", "Send the record of one dead letter back to its group",
            call => ResendAsync(call, ChooseOne(call)), Again, OnlyFailed, AllGroups),
        ApiRoute.Change(KafkaClients, "POST", $"{AllPath}/dismiss", "Mark all open dead letters as handled, without sending them",
            async call => await DismissAsync(call, await ChooseAllAsync(call)), Group, Ends),
        ApiRoute.Change(KafkaClients, "POST", $"{OnePath}/dismiss", "Mark one dead letter as handled, without sending it",
            call => DismissAsync(call, ChooseOne(call))),
    ];

    private static async Task<LetterList> ListAsync(ApiCall call)
    {
        LetterChoice choice = await ChooseAllAsync(call) with { IncludesHandled = call.Flag("handled") };
        RecordFilter filter = new(FilterParser.Parse(call.QueryText("filter") ?? ""));
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        LetterMarks marks = await LetterMarks.ReadAsync(call.Cluster, choice.Topic);
        LetterSearch search = new(choice, marks, filter, await CallerSchemas.DecoderAsync(call, choice.Topic));
        (LetterRow[] rows, bool hasMore) = await search.RunAsync(call.Cluster, QueuesApi.LimitOf(call));
        OpenLetters open = await OpenLetters.CountAsync(call.Cluster, choice.Range, marks);
        return new LetterList(rows, hasMore, open, [.. choice.Range.Parts.Select(part => part.End)]);
    }

    private static async Task<LetterChoice> ChooseAllAsync(ApiCall call)
    {
        LetterRange range = await LetterRange.FromAsync(call.Cluster, call.RequireTopic(AclOperation.Read).Name, Position.Start);
        if (call.QueryText("ends")?.Split(',').Select(OffsetOf).ToArray() is { } ends) range = range.Before(ends.ElementAtOrDefault);
        return new LetterChoice(range, call.QueryText("group"));

        static long OffsetOf(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            ? offset
            : throw ApiException.BadRequest("ends: must be an offset for each partition, with commas between them");
    }

    private static LetterChoice ChooseOne(ApiCall call) =>
        new(LetterRange.One(
            call.RequireTopic(AclOperation.Read).Name, call.NumberInPath<int>("partition"), call.NumberInPath<long>("offset")));

    private static async Task<Change> ResendAsync(ApiCall call, LetterChoice choice)
    {
        choice = choice with { IncludesHandled = call.Flag("again") };
        ResendOptions options = new(Trusted: []) { OnlyFailedGroup = call.Flag(OnlyFailed.Name), AllGroups = call.Flag(AllGroups.Name) };
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        LetterOutcome plan = await LetterResend.RunAsync(call.Cluster, choice, options, isDry: true);

        // The plan has written nothing, so no broker has checked Write on the targets. If all targets are barred, Require throws.
        string[] barred = [.. plan.Targets.Where(target => !call.May(AclOperation.Write, AclResource.Topic(target)))];
        if (barred.Length > 0 && barred.Length == plan.Targets.Count) call.Require(AclOperation.Write, AclResource.Topic(barred[0]));

        // A plan without a summary has nothing to send.
        LetterOutcome outcome = call.IsDry || plan.Summary is null
            ? plan with { Refusals = [.. plan.Refusals, .. barred.Select(name => $"Letters for {name} stay open: you lack Write on it.")] }
            : await LetterResend.RunAsync(call.Cluster, choice, options, isDry: false);
        return Describe(call, "Send", "resend", choice, outcome);
    }

    private static async Task<Change> DismissAsync(ApiCall call, LetterChoice choice)
    {
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        return Describe(call, "Dismiss", "dismiss", choice, await LetterDismissal.RunAsync(call.Cluster, choice, call.IsDry));
    }

    private static Change Describe(ApiCall call, string verb, string command, LetterChoice choice, LetterOutcome outcome)
    {
        (int partition, long offset, _) = choice.Range.Parts[0];
        List<string> options = choice.Range.IsOne ? ["-p", $"{partition}", "-o", $"{offset}"] : ["--all"];
        if (choice.Group is { } group) options.Add($"--group={group}");
        if (choice.IncludesHandled) options.Add("--again");
        if (call.Flag(OnlyFailed.Name)) options.Add("--only-failed-group");
        if (call.Flag(AllGroups.Name)) options.Add("--all-groups");
        string summary = outcome.Summary is null ? choice.NoneOpen : $"{verb} {outcome.Summary}.";
        return new Change(summary, call.CommandAbout(["dead-letter", command], choice.Topic, options))
        {
            Warnings = [outcome.Consequences, .. outcome.Warnings, .. outcome.Refusals],
        };
    }
}

using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <param name="Group">Empty for letters that name no group.</param>
internal sealed record LetterCount(string Group, int Open);

/// <summary><c>chronik dead-letter</c>: lists and counts dead letters, sends their records back, and dismisses them.</summary>
/// <remarks>
/// A dead letter stands for a record that a group gave up on. The letter is open until it is handled: sent back or dismissed. Marks record
/// which letters are handled.
/// </remarks>
internal sealed class DeadLetterCommands(Runner run)
{
    private const string WhichTopic =
        "Name the group's errors.deadletterqueue.topic.name; `chronik cluster status` lists those with letters";

    private readonly Argument<string> _topic = run.TopicArgument<string>("TOPIC");
    private readonly PlaceOptions _place = new();
    private readonly Option<string?> _from = new("--from") { Description = $"Only from here on: {Position.Forms}", HelpName = "POSITION" };
    private readonly Option<string?> _group = new("--group", "-g") { Description = "Only the letters of this group", HelpName = "GROUP" };
    private readonly Option<bool> _all = new("--all") { Description = "All open letters up to the present end" };
    private readonly Option<bool> _handled = new("--handled") { Description = "Also list letters that were sent back or dismissed" };
    private readonly Option<bool> _again = new("--again") { Description = "Also send letters that were sent back or dismissed" };
    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Send a record also if its key has a newer value" };
    private readonly Option<bool> _dismiss = new("--dismiss-refused") { Description = "Dismiss the letters that cannot be sent" };
    private readonly Option<bool> _dry = new("--dry-run") { Description = "Say what would happen, but change nothing" };
    private readonly Option<bool> _allGroups = new("--all-groups") { Description = "Let every group read the record again" };
    private readonly Option<bool> _onlyFailed = new("--only-failed-group")
    {
        Description = "Accept that groups with other clients get the record, too. Chronik's readers in other groups skip it",
    };

    private readonly Option<string[]> _trust = new("--trust")
    {
        Description = "Send letters to this topic also if the cluster cannot confirm them; may be repeated",
        HelpName = "TOPIC",
    };

    public Command Create()
    {
        Command list = new("list", "Lists the open letters in a topic: origin, group, deliveries and cause. " + WhichTopic)
        {
            _topic, _group, _place.Partition, _from, _handled,
        };
        Command count = new("count", "Counts the open letters in a topic, by group") { _topic, _group, _place.Partition, _from };
        Command resend = new(
            "resend",
            "Sends the records of letters back to the groups that have failed with them. "
            + $"If another group may get one, too, you must choose {_onlyFailed.Name} or {_allGroups.Name}")
        {
            _topic, _place.Partition, _place.Offset, _all, _from, _group, _onlyFailed, _allGroups, _again, _overwrite, _dismiss, _trust,
            _dry, run.Yes,
        };
        Command dismiss = new("dismiss", "Marks letters as handled, without sending them")
        {
            _topic, _place.Partition, _place.Offset, _all, _from, _group, _dry, run.Yes,
        };
        run.SetAction(list, ListAsync);
        run.SetAction(count, CountAsync);
        run.SetAction(resend, ResendAsync);
        run.SetAction(dismiss, DismissAsync);
        return new("dead-letter", "Lists the records that groups gave up on, and sends them back") { list, count, resend, dismiss };
    }

    private Task<LetterRange> RangeAsync(Session session) => LetterRange.FromAsync(
        session.Cluster, session.Get(_topic), Position.Parse(session.Get(_from) ?? "start", DateTimeOffset.Now),
        session.Get(_place.Partition));

    private async IAsyncEnumerable<DeadLetter> ReadAsync(Session session, bool includesHandled)
    {
        LetterChoice choice = new(await RangeAsync(session), session.Get(_group), includesHandled);
        LetterMarks marks = await LetterMarks.ReadAsync(session.Cluster, choice.Topic);
        if (marks.Warning is { } warning) session.PrintNote(warning);
        bool hasRecords = false;
        bool hasLetters = !marks.IsEmpty;
        await foreach (DeadLetter letter in choice.ReadAsync(session.Cluster, marks))
        {
            hasRecords = true;
            hasLetters = hasLetters || letter.Origin is not null;
            yield return letter;
        }

        if (hasRecords && !hasLetters)
            throw new CommandException($"{choice.Topic} has no letters. {WhichTopic}");
    }

    private async Task ListAsync(Session session)
    {
        bool showsState = session.Get(_handled);
        IReadOnlyList<DeadLetter> all = await ReadAsync(session, showsState).ToListAsync(session.Stop);
        session.PrintResult(all, Json.Default.IReadOnlyListDeadLetter, letters =>
        {
            Table table = new(["TIME", "PARTITION", "OFFSET", "ORIGIN", "GROUP", "DELIVERIES", .. State("STATE"), "CAUSE"]);
            foreach (DeadLetter letter in letters)
            {
                table.Add([
                    LocalTime.Format(letter.Timestamp, session.Terminal.IsOutputRead), $"{letter.Partition}", $"{letter.Offset}",
                    RecordPrinter.Cell(letter.Origin?.ToString()), RecordPrinter.Cell(letter.Group), WholeNumbers.Text(letter.Deliveries),
                    .. State(letter.IsHandled ? "handled" : "open"),
                    RecordPrinter.Cell(letter.Exception is null ? letter.Cause : $"{letter.Cause} {letter.Exception}")]);
            }

            return table;
        });

        string[] State(string cell) => showsState ? [cell] : [];
    }

    private async Task CountAsync(Session session)
    {
        IReadOnlyList<LetterCount> all = await ReadAsync(session, includesHandled: false).CountBy(letter => letter.Group ?? "")
            .Select(one => new LetterCount(one.Key, one.Value)).OrderBy(one => one.Group, StringComparer.Ordinal).ToListAsync(session.Stop);
        session.PrintResult(all, Json.Default.IReadOnlyListLetterCount, counts =>
        {
            Table table = new("GROUP", "OPEN");
            foreach (LetterCount one in counts) table.Add(RecordPrinter.Cell(one.Group.Length > 0 ? one.Group : null), $"{one.Open}");
            return table;
        });
    }

    private Task ResendAsync(Session session)
    {
        ResendOptions options = new(session.Get(_trust) ?? [], session.Get(_overwrite), session.Get(_dismiss))
        {
            OnlyFailedGroup = session.Get(_onlyFailed),
            AllGroups = session.Get(_allGroups),
        };
        return HandleAsync(session, new Wording("Send", "Would send", "Sent"), (choice, isDry) =>
            LetterResend.RunAsync(session.Cluster, choice with { IncludesHandled = session.Get(_again) }, options, isDry));
    }

    private Task DismissAsync(Session session) => HandleAsync(
        session, new Wording("Dismiss", "Would dismiss", "Dismissed"),
        (choice, isDry) => LetterDismissal.RunAsync(session.Cluster, choice, isDry));

    /// <param name="handle">Handles the letters; true asks for a dry run. A dry run always comes first, for the confirmation.</param>
    private async Task HandleAsync(Session session, Wording verb, Func<LetterChoice, bool, Task<LetterOutcome>> handle)
    {
        bool isMany = session.Get(_all) || session.Get(_from) is not null;
        LetterRange range = (_place.PlaceOf(session), isMany) switch
        {
            (null, true) => await RangeAsync(session),
            ((int partition, long offset), false) => LetterRange.One(session.Get(_topic), partition, offset),
            _ => throw CommandException.Usage("name either one letter with --partition and --offset, or many with --all or --from"),
        };
        LetterChoice choice = new(range, session.Get(_group));
        LetterOutcome outcome = await handle(choice, true);
        if (!session.Get(_dry) && outcome.Summary is not null)
        {
            session.Confirm(string.Join('\n', [outcome.Consequences, .. outcome.Warnings, $"{verb.Ask} {outcome.Summary}?"]));
            outcome = await handle(choice, false);
        }

        string action = session.Get(_dry) ? verb.Dry : verb.Done;
        session.PrintSuccess(outcome.Summary is null ? choice.NoneOpen : $"{action} {outcome.Summary}.\n{outcome.Consequences}");
        foreach (string warning in outcome.Warnings) session.PrintNote(warning);
        await session.Terminal.Text.FlushAsync(session.Stop);
        CommandException.ThrowIfAny(outcome.Refusals);
    }

    /// <summary>The forms of a verb for the question, the dry run and the result.</summary>
    private sealed record Wording(string Ask, string Dry, string Done);
}

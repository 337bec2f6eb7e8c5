using System.CommandLine;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Cli;

/// <summary><c>chronik topic empty</c> and <c>chronik topic delete</c>. Both ask a person first.</summary>
internal static class TopicDeletion
{
    private const int MaxNamesInQuestion = 20;

    public static Command EmptyCommand(Runner run)
    {
        Argument<string> name = run.TopicArgument<string>("TOPIC");
        Command command = new("empty", "Deletes all records of a topic. The topic and its settings stay.") { name, run.Yes };
        run.SetAction(command, async session =>
        {
            await session.Cluster.TopicAsync(session.Get(name)); // A mistyped name is refused before the question.
            session.ConfirmIfTyped($"Delete all records of {session.Get(name)}?");
            await TopicChanges.EmptyAsync(session.Cluster, session.Get(name));
            session.PrintSuccess($"{session.Get(name)} is empty");
        });
        return command;
    }

    public static Command DeleteCommand(Runner run)
    {
        Argument<string[]> names = run.TopicArgument<string[]>("TOPIC");
        names.Arity = ArgumentArity.OneOrMore;
        Option<bool> regex = new("--regex", "-r") { Description = "Each TOPIC is a regular expression for whole names, such as 'test-.*'" };
        Option<bool> dry = new("--dry-run") { Description = "Delete nothing: only list the topics that --regex matches" };
        Command command = new("delete", "Deletes topics with all their records") { names, regex, dry, run.Yes };
        run.SetAction(command, async session =>
        {
            if (!session.Get(regex) && session.Get(dry)) throw new CommandException("--dry-run needs --regex", ExitCodes.Usage);
            string[] topics = session.Get(regex) ? await MatchAsync(session.Cluster, session.Get(names)) : session.Get(names);
            IEnumerable<string> warnings = await StoppedDeliveries.WarningsAsync(session.Cluster, topics);
            foreach (string warning in warnings.Concat(await CopyDeletion.WarningsAsync(session.Cluster, topics)))
                session.PrintNote(TerminalText.Escape(warning));
            if (session.Get(dry)) session.PrintResult(topics, TopicNamesJson.Default.StringArray, TableOf);
            else await DeleteAsync(session, topics, session.Get(regex));
        });
        return command;
    }

    private static async Task DeleteAsync(Session session, string[] topics, bool areMatches)
    {
        if (areMatches) session.Confirm(QuestionOf(topics));
        else session.ConfirmIfTyped(QuestionOf(topics));
        List<ClientException> refusals = [];
        foreach (DeleteTopicsResponse.DeletableTopicResult topic in await TopicChanges.DeleteAsync(session.Cluster, topics))
        {
            if (topic.ErrorCode != 0) refusals.Add(Refusal.Of(topic.Name!, (KafkaError)topic.ErrorCode, topic.ErrorMessage));
            else session.PrintSuccess($"{topic.Name} is deleted");
        }

        string[] messages = await TopicSuggestion.MessagesAsync(session.Cluster, refusals);
        bool meansPattern = topics.Any(topic => topic.Contains('*', StringComparison.Ordinal));
        CommandException.ThrowIfAny(meansPattern ? [.. messages, "for a pattern, add --regex; .* stands for any text"] : messages);
    }

    private static string QuestionOf(string[] topics)
    {
        if (topics is [var only]) return $"Delete the topic {only} with all its records?";
        return $"{Words.FirstFew(topics, MaxNamesInQuestion)}\nDelete these {topics.Length} topics with all their records?";
    }

    /// <summary>No pattern matches the topics that brokers use themselves.</summary>
    private static async Task<string[]> MatchAsync(KafkaCluster cluster, string[] patterns)
    {
        Regex[] wanted = [.. patterns.Select(WholeName)];
        string[] topics =
        [
            .. (await cluster.MetadataAsync(topics: null)).Topics.Where(topic => !topic.IsInternal).Select(topic => topic.Name!)
                .Where(name => wanted.Any(pattern => pattern.IsMatch(name))).Order(StringComparer.Ordinal),
        ];
        return topics.Length > 0
            ? topics
            : throw new CommandException($"no topic matches {string.Join(" or ", patterns)}. A pattern must match the whole name.");
    }

    private static Regex WholeName(string pattern)
    {
        try
        {
            // Checks the pattern alone first. An invalid one such as a)|(b would become valid below, and match parts of names.
            _ = new Regex(pattern);
            return new Regex($"^(?:{pattern})$", RegexOptions.NonBacktracking);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new CommandException($"{pattern}: is not a supported regular expression; .* stands for any text", ExitCodes.Usage);
        }
    }

    private static Table TableOf(string[] topics)
    {
        Table table = new("TOPIC");
        foreach (string topic in topics) table.Add(topic);
        return table;
    }
}

[JsonSerializable(typeof(string[]))]
internal sealed partial class TopicNamesJson : JsonSerializerContext;

using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.Cli;

/// <summary><c>chronik consume</c>: prints the records of topics.</summary>
internal sealed class ConsumeCommand(Runner run)
{
    private readonly Argument<string[]> _topics = run.TopicArgument<string[]>("TOPIC");
    private readonly PrintOptions _print = new();
    private readonly ShareGroupOptions _share = new();
    private readonly RegistryOption _registry = new();

    private readonly Option<string?> _from = new("--offset", "-o")
    {
        Description = $"Where to start: {Position.Forms} (start). With --group, only for partitions without a committed offset",
        HelpName = "POSITION",
    };

    private readonly Option<long?> _count = new("--count", "-n") { Description = "How many records to print at most, of all topics" };
    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Wait for new records until Ctrl-C; as with -o end" };

    private readonly Option<string?> _group = new("--group", "-g")
    {
        Description = "Read as a member of this consumer group: start at its committed offsets, and commit new ones",
    };

    private readonly Option<int[]> _partitions = new("--partition", "-p") { Description = "Only this partition; may be repeated" };

    public static Command Create(Runner run) => new ConsumeCommand(run).BuildCommand();

    /// <summary>The end of the committed records in each partition.</summary>
    public static Task<Dictionary<int, long>> EndsAsync(Session session, string topic, IReadOnlyCollection<int> partitions) =>
        PartitionOffsets.ListAsync(session.Cluster, topic, partitions, PartitionOffsets.End, isCommitted: true);

    private Command BuildCommand()
    {
        _topics.Arity = ArgumentArity.OneOrMore;
        Command command = new("consume", "Prints the records of topics, each on a line")
        {
            _topics, _from, _count, _follow, _group, _partitions, _registry,
        };
        foreach (Option option in _share.All.Concat(_print.All)) command.Add(option);
        run.SetAction(command, RunAsync);
        return command;
    }

    private async Task RunAsync(Session session)
    {
        string[] topics = [.. session.Get(_topics).Distinct()];
        Position? position = session.Get(_from) is { } text ? Position.Parse(text, DateTimeOffset.Now) : null;
        using Progress progress = new(session.Terminal, isWanted: !session.Terminal.IsOutputRead);
        long maxRecords = session.Get(_count) ?? long.MaxValue;
        if (maxRecords < 0) session.Terminal.Warn($"--count {maxRecords} prints no record. For all records, leave it out");
        using SchemaLookup schemas = new(session, _registry);
        RecordOutput output = _print.OutputOf(session, schemas, progress, hasTopics: topics.Length > 1, maxRecords);
        // The listed options cannot be combined with a share group.
        if (_share.GroupOf(session, topics, [_from, _group, _partitions, _print.Filter]) is { } shareGroup)
        {
            await new ShareReading(session, topics[0], output, _share.AnswerOf(session))
                .RunAsync(shareGroup, _share.ConfiguresGroup(session), session.Get(_count), isEndless: session.Get(_follow));
            return;
        }

        bool isOfAllPartitions = session.Get(_group) is null && session.Get(_partitions) is null or [];
        ReadOptions reading =
            new(output, position, session.Get(_follow) || position == Position.End, session.Get(_group), isOfAllPartitions);

        // A mistake in the last topic must not show only after the first one is printed and committed.
        List<Source> sources = [];
        foreach (string topic in topics) sources.Add(new Source(topic, await ChoosePartitionsAsync(session, topic, reading)));
        bool waits = reading.IsEndless || reading.Group is not null;
        if (waits && sources.Count > 1) await ReadTogetherAsync(session, sources, reading);
        else await ReadInTurnAsync(session, sources, reading);
        bool coversWholeTopics = !waits && position is null && isOfAllPartitions;
        output.ExplainNoMatch(hasReadAll: coversWholeTopics && !session.Stop.IsCancellationRequested);
    }

    private async Task<int[]> ChoosePartitionsAsync(Session session, string topic, ReadOptions reading)
    {
        MetadataResponse.MetadataResponseTopic described = await session.Cluster.TopicAsync(topic);
        int[] wanted = described.ChoosePartitions(session.Get(_partitions));
        if (reading.Position is { } begin) await begin.RequireReachedAsync(session.Cluster, topic, wanted);
        if (reading.Group is not null && wanted.Length < described.Partitions.Count)
            throw new CommandException("--group and --partition: the group assigns the partitions", ExitCodes.Usage);
        return wanted;
    }

    /// <summary>Each topic has its own connections, and its own member in a group. A failure, or reaching --count, ends all.</summary>
    private static async Task ReadTogetherAsync(Session session, List<Source> sources, ReadOptions reading)
    {
        using CancellationTokenSource stopAll = CancellationTokenSource.CreateLinkedTokenSource(session.Stop);
        await Task.WhenAll(sources.Select(async source =>
        {
            bool mayOthersGoOn = false;
            try
            {
                using Session own = session.Fork(stopAll.Token);
                await ReadInTurnAsync(own, [source], reading);
                mayOthersGoOn = !reading.Output.HasEnough;
            }
            finally
            {
                if (!mayOthersGoOn) await stopAll.CancelAsync();
            }
        }));
    }

    private static async Task ReadInTurnAsync(Session session, List<Source> sources, ReadOptions reading)
    {
        try
        {
            foreach (Source source in sources) await ReadAsync(session, source, reading);
        }
        catch (OperationCanceledException) when (session.Stop.IsCancellationRequested)
        {
            // Ctrl-C is the normal way to stop reading.
        }
    }

    private static async Task ReadAsync(Session session, Source source, ReadOptions reading)
    {
        (string topic, int[] partitions) = source;
        Consumer consumer =
            new(session.Cluster, topic, reading.Output) { ReadsAllPartitions = reading.IsOfAllPartitions, Group = reading.Group };
        if (reading.Group is { } group)
        {
            await new GroupReading(session, topic, group, consumer, reading.Position, reading.IsEndless, partitions.Length).RunAsync();
            return;
        }

        Dictionary<int, long> start = await (reading.Position ?? Position.Start).ResolveAsync(session.Cluster, topic, partitions);
        await consumer.ReadAsync(start, reading.IsEndless ? null : await EndsAsync(session, topic, partitions));
    }

    private sealed record Source(string Topic, int[] Partitions);

    /// <summary>The choices that hold for all topics.</summary>
    private sealed record ReadOptions(RecordOutput Output, Position? Position, bool IsEndless, string? Group, bool IsOfAllPartitions);
}

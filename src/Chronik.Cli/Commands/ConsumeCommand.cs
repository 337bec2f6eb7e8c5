using System.CommandLine;
using Chronik.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Cli;

/// <summary><c>chronik consume</c>: prints the records of a topic.</summary>
internal static class ConsumeCommand
{
    public static Command Create(Runner run)
    {
        Argument<string> topic = run.Topic<string>("TOPIC");
        Option<string?> from = new("--offset", "-o")
        {
            Description = $"Where to start: {Position.Forms} (start). With --group, only for partitions without a committed offset",
            HelpName = "POSITION",
        };
        Option<long?> count = new("--count", "-n") { Description = "How many records at most" };
        Option<bool> follow = new("--follow", "-f") { Description = "Wait for new records until Ctrl-C; as with -o end" };
        Option<string?> group = new("--group", "-g")
        {
            Description = "Read as a member of this consumer group: start at its committed offsets, and commit new ones",
        };
        Option<int[]> partitions = new("--partition", "-p") { Description = "Only this partition; may be repeated" };
        Option<string?> separator = new("--key-separator", "-K")
        {
            Description = @"Also print the key, followed by this text (\t is a tab)",
            HelpName = "TEXT",
        };
        Option<bool> headers = new("--headers") { Description = "Also print the headers" };
        Option<bool> timestamps = new("--timestamps")
        {
            Description = "Also print the time: local time in a terminal, UTC for programs",
        };
        Option<bool> offsets = new("--offsets") { Description = "Also print partition and offset" };
        Command command = new("consume", "Prints the records of a topic, each on a line")
        {
            topic, from, count, follow, group, partitions, separator, headers, timestamps, offsets,
        };
        run.Set(command, async session =>
        {
            string name = session.Get(topic);
            Position? position = session.Get(from) is { } text ? Position.Parse(text, DateTimeOffset.Now) : null;
            bool isEndless = session.Get(follow) || position == Position.End;
            MetadataResponse.MetadataResponseTopic described = await session.Cluster.TopicAsync(name);
            int[] wanted = described.Choose(session.Get(partitions));
            if (position is { } begin) await begin.RequireReachedAsync(session.Cluster, name, wanted);
            RecordFormat format = new()
            {
                IsJson = session.IsJson,
                KeySeparator = session.Get(separator) is { } between ? Separator.Parse(between) : null,
                HasHeaders = session.Get(headers),
                HasTimestamps = session.Get(timestamps),
                IsForPeople = session.Terminal.IsOutputRead,
                HasOffsets = session.Get(offsets),
            };
            RecordPrinter printer = new(session.Terminal.Output, format);
            using Progress progress = new(session.Terminal, isWanted: !session.Terminal.IsOutputRead);
            Consumer consumer = new(session.Cluster, name, printer, progress, session.Get(count) ?? long.MaxValue);
            try
            {
                if (session.Get(group) is { } member)
                {
                    if (wanted.Length < described.Partitions.Count)
                        throw new CommandException("--group and --partition: the group assigns the partitions", ExitCodes.Usage);
                    await new GroupReading(session, name, member, consumer, position, isEndless).RunAsync();
                    return;
                }

                Dictionary<int, long> start = await (position ?? Position.Start).ResolveAsync(session.Cluster, name, wanted);
                await consumer.ReadAsync(start, isEndless ? null : await EndsAsync(session, name, wanted));
            }
            catch (OperationCanceledException) when (session.Stop.IsCancellationRequested)
            {
                // Ctrl-C is the normal way to stop reading.
            }
        });
        return command;
    }

    /// <summary>The end of the committed records in each partition.</summary>
    public static Task<Dictionary<int, long>> EndsAsync(Session session, string topic, IReadOnlyCollection<int> partitions) =>
        PartitionOffsets.ListAsync(session.Cluster, topic, partitions, PartitionOffsets.End, isCommitted: true);
}

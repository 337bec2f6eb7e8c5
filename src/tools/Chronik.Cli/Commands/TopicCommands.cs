using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Cli;

/// <summary><c>chronik topic</c>: lists, describes and changes topics.</summary>
internal static class TopicCommands
{
    public static Command Create(Runner run, ClusterCommands cluster, BackupCommands backup) => new(
        "topic", "Lists, describes and changes topics")
    {
        List(run), Describe(run), Add(run), TopicDeletion.EmptyCommand(run), TopicDeletion.DeleteCommand(run),
        ConfigCommand.Create(run), Grow(run), ReplicasCommand.Create(cluster), backup.List(), backup.Restore(),
    };

    private static Command List(Runner run)
    {
        Option<bool> all = new("--internal") { Description = "Also the topics that brokers use themselves" };
        Command command = new("list", "Lists all topics") { all };
        run.SetAction(command, async session =>
        {
            bool showsInternal = session.Get(all);
            IReadOnlyList<TopicRow> topics =
            [
                .. (await session.Cluster.MetadataAsync(topics: null)).Topics
                    .Where(topic => !topic.IsInternal || showsInternal).OrderBy(topic => topic.Name, StringComparer.Ordinal)
                    .Select(topic => new TopicRow(
                        topic.Name!, topic.Partitions.Count, topic.Partitions.Select(one => one.ReplicaNodes.Count).FirstOrDefault())),
            ];
            session.PrintResult(topics, Json.Default.IReadOnlyListTopicRow, rows =>
            {
                Table table = new("TOPIC", "PARTITIONS", "REPLICAS");
                foreach (TopicRow row in rows) table.Add(row.Name, $"{row.Partitions}", $"{row.Replicas}");
                return table;
            });
        });
        return command;
    }

    private static Command Describe(Runner run)
    {
        Argument<string[]> names = run.TopicArgument<string[]>("TOPIC");
        names.Arity = ArgumentArity.OneOrMore;
        Command command = new("describe", "Shows partitions with their leaders and offsets, and the settings of the topic") { names };
        run.SetAction(command, async session =>
        {
            List<TopicDetails> topics = [];
            foreach (string name in session.Get(names)) topics.Add(await DescribeAsync(session.Cluster, name));
            if (session.IsJson)
            {
                session.PrintResult(topics, Json.Default.IReadOnlyListTopicDetails, _ => new Table());
                return;
            }

            foreach (TopicDetails topic in topics)
            {
                if (session.Terminal.IsOutputRead)
                {
                    string settings = string.Join(' ', topic.Settings.Select(setting => $"{setting.Name}={setting.Value}"));
                    session.PrintSuccess($"{topic.Name}{(settings.Length > 0 ? $"   {settings}" : string.Empty)}\n");
                }

                Table table = new("PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START", "END");
                foreach (PartitionRow row in topic.Partitions)
                {
                    table.Add(
                        $"{row.Partition}", row.Leader < 0 ? "-" : $"{row.Leader}", string.Join(',', row.Replicas),
                        string.Join(',', row.InSync), row.StartOffset is { } start ? $"{start}" : "-",
                        row.EndOffset is { } end ? $"{end}" : "-");
                }

                table.Write(session.Terminal);
            }
        });
        return command;
    }

    private static async Task<TopicDetails> DescribeAsync(KafkaCluster cluster, string name)
    {
        MetadataResponse.MetadataResponseTopic topic = await cluster.TopicAsync(name);
        int[] withLeader = topic.PartitionsWithLeader();
        Dictionary<int, long> starts = await PartitionOffsets.ListAsync(cluster, name, withLeader, PartitionOffsets.Start);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, name, withLeader, PartitionOffsets.End);
        IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(cluster, name);
        return new TopicDetails(
            name,
            [
                .. topic.Partitions.OrderBy(one => one.PartitionIndex).Select(one => new PartitionRow(
                    one.PartitionIndex, one.LeaderId, one.ReplicaNodes, one.IsrNodes, starts.Find(one.PartitionIndex),
                    ends.Find(one.PartitionIndex))),
            ],
            [.. settings.Where(setting => setting.Source == "topic")]);
    }

    private static Command Add(Runner run)
    {
        Argument<string[]> names = new("TOPIC") { Arity = ArgumentArity.OneOrMore };
        Option<int?> partitions = new("--partitions", "-p")
        {
            Description = "The number of partitions; without it, the broker's default, or that of a schedule's target",
            HelpName = "COUNT",
        };
        Option<short?> replicas = new("--replicas", "-r")
        {
            Description = "The replicas of each partition; without it, the broker's default",
            HelpName = "COUNT",
        };
        Option<bool> mayExist = new("--if-not-exists") { Description = "A topic that exists is no error, and stays as it is" };
        Option<string[]> settings = new("--config", "-c")
        {
            Description = "A setting, such as retention.ms=7d or retention.bytes=1GB; may be repeated",
            HelpName = "KEY=VALUE",
        };
        Command command = new("create", "Creates topics") { names, partitions, replicas, settings, mayExist };
        run.SetAction(command, async session =>
        {
            bool acceptsExisting = session.Get(mayExist);
            List<string> refusals = [];
            (string, string)[] configs = [.. (session.Get(settings) ?? []).Select(ConfigCommand.Split)];
            // A topic with schedule.target delivers its records to that target topic, and by default gets as many partitions.
            (int? targetPartitions, string? note) = await ScheduleTargets.ForNewTopicAsync(session.Cluster, configs);
            foreach (CreateTopicsResponse.CreatableTopicResult topic in await TopicChanges.CreateAsync(
                session.Cluster, session.Get(names), session.Get(partitions) ?? targetPartitions ?? TopicChanges.Default,
                session.Get(replicas) ?? TopicChanges.Default, configs))
            {
                KafkaError error = (KafkaError)topic.ErrorCode;
                if (error == KafkaError.TopicAlreadyExists && acceptsExisting) session.PrintSuccess($"{topic.Name} exists already");
                else if (error != KafkaError.None) refusals.Add(Refusal.Of(topic.Name, error, topic.ErrorMessage).Message);
                else session.PrintSuccess($"{topic.Name} is created: partitions {topic.NumPartitions}, replicas {topic.ReplicationFactor}");
                if (error == KafkaError.None && note is not null) session.PrintNote(note);
            }

            CommandException.ThrowIfAny(refusals);
        });
        return command;
    }

    private static Command Grow(Runner run)
    {
        Argument<string> name = run.TopicArgument<string>("TOPIC");
        Argument<int> count = new("COUNT") { Description = "The new number of partitions, which must be larger than the old one" };
        Command command = new("partitions", "Adds partitions to a topic. New records with the same key may go to another one.")
        {
            name, count,
        };
        run.SetAction(command, async session =>
        {
            await TopicChanges.GrowAsync(session.Cluster, session.Get(name), session.Get(count));
            session.PrintSuccess($"{session.Get(name)} has {session.Get(count)} partitions");
        });
        return command;
    }
}

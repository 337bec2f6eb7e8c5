using System.Globalization;
using Chronik.Broker.Operations;
using Chronik.Cli;
using Chronik.Model;
using Chronik.Server.Configuration;
using Chronik.Storage;

namespace Chronik.Server;

/// <summary><c>chronik take-over</c>: turns a surviving node into the first node of a new cluster when its cluster is lost.</summary>
internal static class TakeOverCommand
{
    private const string Yes = BrokerCommand.Yes;

    private const string Help = """
        Description:
          Makes a surviving node the first node of a new cluster, with its copy of a lost cluster. Stop the node first.
          Afterwards, start it with --seed HOST:PORT, its own --akka address. Other nodes join it with empty folders.
          Never start the old cluster again: the records that it accepts are lost.

        Usage:
          chronik take-over <OPTIONS>... [options]

        Arguments:
          <OPTIONS>  The options that the node is started with

        Options:
          --yes       Give the folder to a new cluster; you cannot undo this. Without it, only show what would be lost
          -h, --help  Show help and usage information
        """;

    /// <summary>Runs a command line without its first word. Returns the exit code.</summary>
    /// <exception cref="ChronikStartException">The data folder is not available, or has no replica of a cluster.</exception>
    public static int Run(string[] args, TextWriter output)
    {
        ChronikOptions? options = args.Length == 0 ? null : CommandLine.Parse([.. args.Where(arg => arg != Yes)], out _);
        if (options is null)
        {
            output.WriteLine(Help);
            return 0;
        }

        string folder = options.Storage.DataDirectory;
        try
        {
            using StandbyDirectory standby = StandbyDirectory.Open(new FileDisk(), folder, options.NodeId);
            if (standby.Identity.IsTakingOver)
            {
                output.WriteLine($"Node {options.NodeId} has taken over cluster {standby.Identity.Predecessor}: start it.");
                return 0;
            }

            TakeOverPlan plan = TakeOverPlan.Of(standby);
            string age = standby.Identity.IsStandby
                ? WhatIsLost(standby.Copy, LastWrite(folder))
                : $"Its last write was at {Text(LastWrite(folder))}. Records that had not arrived are lost, also acknowledged ones. "
                  + "Records that had arrived are kept, also unacknowledged ones.";
            output.WriteLine($"Node {options.NodeId} has a copy of cluster {standby.Identity.ClusterId}. {age}");
            Describe(plan, output);
            if (!args.Contains(Yes))
            {
                output.WriteLine($"Nothing was changed. With {Yes}, this node takes over, as the first node of a new cluster.");
                return 0;
            }

            standby.TakeOver();
            output.WriteLine(
                $"The folder belongs to cluster {standby.Identity.ClusterId} now. Start the node, with its own address as its --seed, "
                + "and with --bootstrap-expect 1.");
            return 0;
        }
        catch (StorageException e)
        {
            throw new ChronikStartException($"chronik.data = {folder}, chronik.node-id = {options.NodeId}: {e.Message}", e);
        }
    }

    /// <summary>An estimate from the standby's own records: it cannot ask the lost cluster.</summary>
    internal static string WhatIsLost(StandbyCopy? progress, DateTime? lastWrite)
    {
        if (progress?.CompleteAt is not { } complete)
        {
            return $"Its last write was at {Text(lastWrite)}, and its copy may never have been complete. Records that had not "
                + "arrived by then are lost.";
        }

        string missing = progress is { HeardAt: { } contactAt, MissingRecords: > 0 }
            ? $" At {Text(contactAt.UtcDateTime)} it lacked {progress.MissingRecords} records." : "";
        return $"Everything that was accepted before {Text(complete.UtcDateTime)} is here.{missing} Later records that had not arrived are "
            + $"lost. This node last wrote to its disk at {Text(lastWrite)}.";
    }

    private static void Describe(TakeOverPlan plan, TextWriter output)
    {
        int all = plan.Image.Topics.Values.Sum(topic => topic.Partitions.Length);
        output.WriteLine($"It has {all - plan.Missing.Count} of the {all} partitions that it knows.");
        List(plan.Behind, "It was not in sync for these, so they may lack many records:");
        List(plan.Missing, "It has nothing of these, so they start empty:");
        if (plan.Targets().Any())
            output.WriteLine("It writes only the latest lost deliveries again. If one of these topics was behind, it lacks earlier ones:");
        foreach ((string target, string? schedule) in plan.Targets())
        {
            output.WriteLine(schedule is null
                ? $"  {target}: to get its dead letters again, reset their groups with `chronik group reset`"
                : $"  {target}: to get them again, run `chronik topic config {schedule} schedule.resume.at=TIME`");
        }

        void List(List<PartitionId> partitions, string heading)
        {
            if (partitions.Count > 0) output.WriteLine(heading);
            foreach (IGrouping<TopicId, int> topic in partitions.GroupBy(id => id.Topic, id => id.Partition))
                output.WriteLine($"  {plan.Image.TopicsById[topic.Key].Name}: {string.Join(", ", topic)}");
        }
    }

    private static string Text(DateTime? time) =>
        time?.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture) ?? "an unknown time";

    private static DateTime? LastWrite(string folder)
    {
        DirectoryInfo wal = new(Path.Combine(folder, "wal"));
        return wal.Exists ? wal.EnumerateFiles("*.wal").Select(file => (DateTime?)file.LastWriteTimeUtc).Max() : null;
    }
}

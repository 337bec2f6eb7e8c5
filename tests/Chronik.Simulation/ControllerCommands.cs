using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Simulation;

/// <summary>Decides commands one at a time while its replica leads the metadata.</summary>
internal sealed class ControllerCommands(ReplicaHost host)
{
    private const int CommandsMax = 100;

    private readonly Queue<MetadataCommand> _commands = new();
    private bool _isAppending; // A command's records are being appended.

    public bool IsIdle => !_isAppending && _commands.Count == 0;

    /// <summary>Queues a command; false when this replica does not lead.</summary>
    public bool Submit(MetadataCommand command)
    {
        if (!host.IsLeading) return false;
        if (_commands.Count < CommandsMax) _commands.Enqueue(command);
        DecideNext();
        return true;
    }

    /// <summary>Starts the moves that the production balancer suggests.</summary>
    public void Balance()
    {
        MetadataImage image = host.Metadata!.Image;
        // Every second partition counts as small, so that the number of moves at once varies.
        IEnumerable<PartitionId> small = image.Topics.Values.SelectMany(
            topic => Enumerable.Range(0, topic.Partitions.Length / 2).Select(half => new PartitionId(topic.Id, (2 * half) + 1)));
        BalancerInput input = new() { Settings = host.Sim.Decisions.Settings, Weights = new(small.ToDictionary(id => id, _ => 0L)) };
        IReadOnlyList<BalancerMove> moves = Balancer.Next(image, input, BalancerScope.All, moves: 2, leaders: 4);
        if (moves.Count == 0) return;
        if (host.Sim.Trace.IsOn) host.Line($"balances: {string.Join(", ", moves)}");
        Submit(new AlterReassignments([.. moves.Select(move => new Reassignment(move.Topic, move.Partition, move.To))]));
        // Topics that clients create exist only in the metadata, so their moves are complete at once.
        foreach (BalancerMove move in moves.Where(move => !host.Sim.Groups.Exists(group => group.Topic == move.Topic)))
        {
            TopicId topic = image.Topics[move.Topic].Id;
            Submit(new CompleteReassignment(topic, move.Partition, host.Core.Term.ToLeaderEpoch(), move.To));
        }
    }

    /// <summary>Decides the next command, unless one is being appended.</summary>
    public void DecideNext()
    {
        while (host.IsLeading && !_isAppending)
        {
            IReadOnlyList<MetadataRecord> records = host.Metadata!.FirstRecords();
            if (records.Count == 0)
            {
                if (!_commands.TryDequeue(out MetadataCommand? command)) return;
                records = host.Metadata.Decide(command);
            }

            if (records.Count == 0) continue;
            RecordBatchBuilder builder = host.Sim.Builder;
            builder.Clear();
            long first = -1;
            foreach (MetadataRecord record in records)
            {
                long key = host.NewKey(builder, MetadataRecordCodec.ToBytes(record));
                if (first < 0) first = key;
            }

            _isAppending = true;
            host.Begin(new ClientAppend(host, first, records.Count), host.View.Epoch); // The decision holds only in this term.
        }
    }

    /// <summary>This replica has lost the leadership.</summary>
    public void End() => _commands.Clear();

    /// <summary>The records of a command were appended or refused.</summary>
    public void Appended()
    {
        if (!_isAppending) return;
        _isAppending = false;
        host.Node.Plan(0, DecideNext);
    }
}

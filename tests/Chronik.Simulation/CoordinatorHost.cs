using System.Buffers.Binary;
using Chronik.Broker.Coordinators;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>Runs a production coordinator without its actor, beside the replica that leads its log.</summary>
internal abstract class CoordinatorHost(ReplicaHost replica)
{
    private const int Magic = 0x7478_6E21; // Marks the coordinator's records among those of other clients.

    private readonly Dictionary<object, Action<IResponseMessage>> _asked = [];
    private readonly CoordinatorClock _clock = new(replica.Node.Context!.Time);
    private readonly Queue<Write> _writes = new();

    public ReplicaHost Replica => replica;

    public LeaderEpoch Epoch { get; } = replica.View.Epoch;

    public bool HasEnded => replica.HasEnded || replica.Leadership.Coordinator != this;

    public bool IsWriting => _writes.Count > 0;

    protected Simulation Sim => replica.Sim;

    protected long NowMs => _clock.NowMs;

    /// <summary>Reads a record of the coordinator; null for other records.</summary>
    public static (byte[] Key, byte[] Value)? Read(in RecordView record)
    {
        ReadOnlySpan<byte> value = record.Value;
        if (value.Length < 8 || BinaryPrimitives.ReadInt32BigEndian(value) != Magic) return null;
        int keyBytes = BinaryPrimitives.ReadInt32BigEndian(value[4..]);
        return (value.Slice(8, keyBytes).ToArray(), value[(8 + keyBytes)..].ToArray());
    }

    public abstract void Ask(IRequestMessage request, short version, Action<IResponseMessage> answered);

    /// <summary>Runs an action later on this node, unless the coordinator has ended.</summary>
    public void Later(long micros, Action action) => Sim.After(micros, () => replica.Node.Do(() =>
    {
        if (!HasEnded) action();
    }));

    protected abstract void Settle(long write, AppendResult result);

    /// <summary>Passes on key, value and offset of each committed record of the coordinators.</summary>
    protected void ReadLog(Action<byte[], byte[], KafkaOffset> load)
    {
        PartitionView view = replica.View;
        KafkaOffset next = view.Log.Walk(view.LogStartOffset, view.HighWatermark, 64 << 10, (in batch) =>
        {
            foreach (RecordView record in batch.Records())
                if (Read(record) is var (key, value))
                    load(key, value, record.Offset);
        });
        if (next < view.HighWatermark) throw new StorageException($"the log ends at {next}") { IsDamage = true };
    }

    /// <summary>Returns the token for a request.</summary>
    protected object Await(Action<IResponseMessage> answered)
    {
        object token = new();
        _asked.Add(token, answered);
        return token;
    }

    /// <param name="replies">A copy of the effects, because a client may ask again at once.</param>
    protected void Answer(CoordinatorReply[] replies)
    {
        foreach (CoordinatorReply reply in replies)
            if (_asked.Remove(reply.Token, out Action<IResponseMessage>? answered))
                answered(reply.Response);
    }

    protected void Append(long id, CoordinatorRecord write)
    {
        byte[] value = new byte[8 + write.Key.Length + (write.Value?.Length ?? 0)];
        BinaryPrimitives.WriteInt32BigEndian(value, Magic);
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(4), write.Key.Length);
        write.Key.CopyTo(value, 8);
        write.Value?.CopyTo(value, 8 + write.Key.Length);
        Write queued = new(id);
        _writes.Enqueue(queued);
        Sim.After(0, () => replica.Node.Do(() =>
        {
            if (replica.HasEnded) return;
            Sim.Builder.Clear();
            replica.AppendRecord(
                replica.NewKey(),
                value,
                result =>
                {
                    queued.Result = result;
                    Later(0, SettleInOrder);
                },
                (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0) { Epoch = Epoch });
        }));
    }

    private void SettleInOrder()
    {
        while (_writes.TryPeek(out Write? write) && write.Result is { } result)
        {
            _writes.Dequeue();
            Settle(write.Id, result);
        }
    }

    private sealed class Write(long id)
    {
        public long Id => id;

        public AppendResult? Result { get; set; }
    }
}

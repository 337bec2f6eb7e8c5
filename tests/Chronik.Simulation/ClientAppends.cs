using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>Appends batches to a replica as producers do, and checks the answers.</summary>
internal static class ClientAppends
{
    /// <summary>Appends unique records; null when this replica does not lead.</summary>
    public static ClientAppend? Produce(this ReplicaHost host, int records, int valueBytes)
    {
        if (!host.IsLeading) return null;
        RecordBatchBuilder builder = host.Sim.Builder;
        builder.Clear();
        long first = -1;
        byte[] value = new byte[valueBytes];
        for (int i = 0; i < records; i++)
        {
            long key = host.NewKey(builder, value);
            if (i == 0) first = key;
        }

        RequiredAcks acks = host.Sim.Random.Chance(host.Sim.Parameters.LeaderAcks) ? RequiredAcks.Leader : RequiredAcks.All;
        return host.Begin(new ClientAppend(host, first, records) { Acks = acks });
    }

    /// <summary>Sends a batch of an idempotent producer; it may be a repetition.</summary>
    public static void Produce(this ReplicaHost host, SimProducer.Batch batch)
    {
        if (!host.IsLeading) return;
        RecordBatchBuilder builder = host.Sim.Builder;
        builder.Clear();
        for (int i = 0; i < batch.Records; i++) host.AddRecord(builder, batch.FirstKey + i, []);
        (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (batch.Producer.Id, 0, batch.Sequence);
        host.Begin(new ClientAppend(host, batch.FirstKey, batch.Records) { Batch = batch });
        (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (-1, -1, -1);
    }

    public static long NewKey(this ReplicaHost host, RecordBatchBuilder builder, byte[] value)
    {
        long key = host.Check.Records.NewKey();
        host.AddRecord(builder, key, value);
        return key;
    }

    public static ClientAppend Begin(this ReplicaHost host, ClientAppend append, LeaderEpoch? epoch = null)
    {
        BufferSlice bytes = host.Sim.Buffers.Copy(host.Sim.Builder.Build()); // The replica releases it.
        host.Input(() => host.Replica.Append(new BatchAppend(bytes, append.Acks, append, 0) { Epoch = epoch ?? LeaderEpoch.Unknown }));
        return append;
    }

    public static void Answered(this ReplicaHost host, ClientAppend append, in AppendResult result)
    {
        if (host.HasEnded) return; // The process has ended, so no answer arrives.
        if (result.Error == KafkaError.None)
        {
            host.Observe();
            host.RequireStored(append, result.BaseOffset + append.Records);
            if (append.Acks == RequiredAcks.All) host.Check.Acknowledges(result.BaseOffset, append.FirstKey, append.Records);
            append.Batch?.Answered(result.BaseOffset);
        }

        host.LastRefusal = result.Message;
        if (host.Metadata is not null) host.Commands.Appended();
    }

    public static long NewKey(this ReplicaHost host) => host.Check.Records.NewKey();

    /// <summary>Appends one record with a given value; it may be a repetition.</summary>
    public static void AppendRecord(
        this ReplicaHost host, long key, byte[] value, Action<AppendResult> answered, Func<BufferSlice, IAppendSink, BatchAppend> make)
    {
        RecordBatchBuilder builder = host.Sim.Builder;
        host.AddRecord(builder, key, value);
        host.AppendBatch(builder.Build(), key, answered, make);
    }

    /// <summary>Adds a record with a key of the caller's choice to the simulation's builder. Returns the record's number.</summary>
    public static long AddKeyedRecord(
        this ReplicaHost host, byte[] key, byte[]? value, params ReadOnlySpan<KeyValuePair<string, byte[]?>> headers)
    {
        long number = host.NewKey();
        host.Check.Records.WithOwnKey.Add(number);
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        host.Sim.Builder.Add(host.Sim.Now / 1000, key, value, [new("", bytes), .. headers]);
        return number;
    }

    public static void AppendBuilt(
        this ReplicaHost host, Action<AppendResult> answered, Func<BufferSlice, IAppendSink, BatchAppend> make) =>
        host.AppendBatch(host.Sim.Builder.Build(), key: -1, answered, make);

    public static void AppendBytes(
        this ReplicaHost host, byte[] batch, Action<AppendResult> answered, Func<BufferSlice, IAppendSink, BatchAppend> make) =>
        host.AppendBatch(batch, key: -1, answered, make);

    private static void AddRecord(this ReplicaHost host, RecordBatchBuilder builder, long key, byte[] value)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, key);
        if (host.Group.Topic == Topics.Events)
        {
            host.Check.Records.WithOwnKey.Add(key);
            builder.Add(host.Sim.Now / 1000, bytes, value, new KeyValuePair<string, byte[]?>(VersionHeader.Name, [(byte)'1']));
            return;
        }

        if (host.Group.Topic == Topics.Offsets)
        {
            // A restore decodes the keys that begin with 0 or 1 as commits.
            builder.Add(host.Sim.Now / 1000, (byte[])[0, 2], value, new KeyValuePair<string, byte[]?>("", bytes));
            return;
        }

        if (host.Group.SharedKeys == 0)
        {
            builder.Add(host.Sim.Now / 1000, bytes, value);
            return;
        }

        byte[] shared = [(byte)Batches.KeyOf(key, host.Sim.Parameters.Keys)];
        builder.Add(host.Sim.Now / 1000, shared, Batches.IsTombstone(key) ? null : value, new KeyValuePair<string, byte[]?>("", bytes));
    }

    /// <summary>Checks that an acknowledged batch is on as many disks as acks demands.</summary>
    private static void RequireStored(this ReplicaHost host, ClientAppend append, KafkaOffset end)
    {
        int wanted = append.Acks == RequiredAcks.All && host.Metadata is null
            ? Math.Min(host.Sim.Parameters.MinInsyncReplicas, host.Core.Membership.Voters.Length) : 1;
        int found = host.Sim.Nodes.Count(node => node.Writes.OnDisk(host.Index) >= end && !host.Sim.IsStandby(node)
            && (append.Acks == RequiredAcks.All || node == host.Node));
        if (found >= wanted) return;
        throw new SimulationFailure(
            $"group {host.Check.Name}: records up to {end} are acknowledged (acks={append.Acks}) on {found} disks, not on {wanted}");
    }

    private static void AppendBatch(
        this ReplicaHost host, byte[] batch, long key, Action<AppendResult> answered, Func<BufferSlice, IAppendSink, BatchAppend> make)
    {
        BufferSlice bytes = host.Sim.Buffers.Copy(batch); // The replica releases it.
        BatchAppend append = make(bytes, new Sink(result =>
        {
            if (host.HasEnded) return;
            if (result.Error == KafkaError.None && result.BaseOffset != KafkaOffset.Unknown)
            {
                host.Observe();
                if (key >= 0) host.Check.Acknowledges(result.BaseOffset, key, 1);
            }

            answered(result);
        }));
        host.Input(() => host.Replica.Append(append));
    }

    private sealed class Sink(Action<AppendResult> answered) : IAppendSink
    {
        public void Appended(int slot, in AppendResult result) => answered(result);
    }
}

internal sealed class ClientAppend(ReplicaHost host, long firstKey, int records) : IAppendSink
{
    public long FirstKey => firstKey;

    public int Records => records;

    public RequiredAcks Acks { get; init; } = RequiredAcks.All;

    /// <summary>The idempotent producer's batch, or null.</summary>
    public SimProducer.Batch? Batch { get; init; }

    /// <summary>The result; null before the answer.</summary>
    public KafkaError? Error { get; private set; }

    public void Appended(int slot, in AppendResult result)
    {
        Error = result.Error;
        host.Answered(this, result);
    }
}

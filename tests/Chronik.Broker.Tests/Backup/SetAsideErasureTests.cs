using System.Diagnostics.Metrics;
using System.Text;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class SetAsideErasureTests
{
    private static readonly KeyValuePair<string, string?>[] Versioned = [new("key.index", "versions"), new("retention.ms", "-1")];
    private static readonly KeyValuePair<string, string?> Erasing = new("key.erase.ms", "1000");

    [Fact]
    public async Task Files_that_were_set_aside_keep_an_erasure_overdue_until_they_are_deleted()
    {
        NodeFixture first = await NodeFixture.StartAsync();
        Partition erased = await first.CreateAsync("erased", 1, [.. Versioned, Erasing]);
        string folder = await WriteAndSetAsideAsync(first, erased);
        await WriteAndSetAsideAsync(first, await first.CreateAsync("unmarked", 1, [.. Versioned, Erasing]));
        await WriteAndSetAsideAsync(first, await first.CreateAsync("ordinary", 1, Versioned));

        await AppendAsync(first, erased, sequence: 1, "chronik.delete-to", value: null);
        await Eventually.TrueAsync(() => erased.Erasure is { CleanedTo.Value: 2, IsPending: false } && Overdue(first) == 1);

        await using NodeFixture node = await first.CrashAsync();
        erased = await BackupSteps.ServedAsync(node, "erased");
        await Eventually.TrueAsync(() => erased.Erasure is { CleanedTo.Value: 2, IsPending: false } && Overdue(node) == 1);

        foreach (DiskEntry file in node.Disk.List(folder)) node.Disk.Delete(Path.Combine(folder, file.Name));
        await Eventually.TrueAsync(() => Overdue(node) == 0);
    }

    private static async Task<string> WriteAndSetAsideAsync(NodeFixture node, Partition partition)
    {
        await AppendAsync(node, partition, sequence: 0, "chronik.version", "secret");
        return node.Storage.SetAside.CopyEntries(partition.Id, node.Storage.Wal.FirstIndexOf(partition.Id))!;
    }

    private static async Task AppendAsync(NodeFixture node, Partition partition, int sequence, string header, string? value)
    {
        RecordBatchBuilder batch = new() { ProducerId = 7, ProducerEpoch = 0, BaseSequence = sequence };
        batch.Add(1_000, "anna"u8.ToArray(), value is null ? null : Encoding.UTF8.GetBytes(value), [new(header, "1"u8.ToArray())]);
        Assert.Equal(KafkaError.None, (await node.AppendAsync(partition, batch)).Error);
    }

    private static int? Overdue(NodeFixture node)
    {
        int? overdue = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "chronik.erasure.overdue" && node.Storage.Meters.Owns(instrument))
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((_, value, _, _) => overdue = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return overdue;
    }
}

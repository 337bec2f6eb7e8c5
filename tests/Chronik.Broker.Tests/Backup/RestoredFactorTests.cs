using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.ObjectStore.Testing;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

public sealed class RestoredFactorTests
{
    [Theory]
    [InlineData(-1, ReplicationFactors.Safe)]
    [InlineData(1, 1)]
    public async Task A_backup_keeps_whether_a_factor_grows(int factor, int wanted)
    {
        MemoryStore store = new();
        await using (NodeFixture node = await StartWithAsync(Quick(store)))
        {
            NewTopic orders = new() { Name = "orders", PartitionCount = 1, ReplicationFactor = factor, Configs = [Copied] };
            await node.Node.SubmitAsync(new CreateTopics([orders]), Eventually.Timeout);
            Partition partition = await ServedAsync(node, "orders");
            await PutAsync(node, partition, "key", "tea", 1);
            await UploadedAsync(partition);
        }

        await using NodeFixture fresh = await RestoreFromAsync(store);

        MetadataImage image = fresh.Node.Metadata;
        Assert.Equal(wanted, ReplicationFactors.Wanted(image, image.Topics["orders"], fresh.Node.Settings));
    }
}

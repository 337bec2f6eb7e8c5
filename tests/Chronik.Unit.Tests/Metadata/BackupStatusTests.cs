namespace Chronik.Metadata.Tests;

public sealed class BackupStatusTests
{
    [Theory]
    [InlineData(2)] // The controller answers, and the only other partition has no leader.
    [InlineData(0)] // That partition's leader answers, and there is no controller.
    public void A_node_that_knows_no_topics_yet_does_not_overlook_a_partition_without_a_leader(int allPartitions)
    {
        BackupStatus answer = new("store", 0, 0, 0, Problem: null) { KnownPartitions = 1, AllPartitions = allPartitions };

        BackupStatus cluster = BackupStatus.Aggregate([answer], MetadataImage.Empty, uncopied: [])!;

        Assert.Equal((BackupState.Unknown, 1), (cluster.State, cluster.UnknownPartitions));
    }
}

namespace Chronik.Client.Tests;

public sealed class BroadcastPositionsTests
{
    private static readonly FetchedPartition AtSeven = new(Partition: 0, From: 7, Bytes: default);

    private readonly BroadcastPositions _positions =
        new("prices", keepsState: true, Assert.Fail) { Offsets = { [0] = 7 }, Epochs = { [0] = 2 } };

    [Theory]
    [InlineData(0L, null)]
    [InlineData(null, 6L)]
    public void A_log_or_an_epoch_that_ends_before_the_position_is_a_loss(long? restartAt, long? epochEnd)
    {
        IEnumerable<ReadRecord> records = _positions.Read(AtSeven with { RestartAt = restartAt, EpochEnd = epochEnd });
        Assert.StartsWith("prices-0 has lost records before offset 7", Assert.Throws<ClientException>(() => records.Any()).Message);
    }

    [Fact]
    public void Deleted_offsets_before_the_first_record_of_a_partition_are_only_a_warning()
    {
        List<string> warnings = [];
        BroadcastPositions positions = new("prices", keepsState: true, warnings.Add) { Offsets = { [0] = 7 } };
        Assert.Empty(positions.Read(AtSeven with { RestartAt = 9 }));
        Assert.StartsWith("prices-0: offsets 7 to 8 were deleted", Assert.Single(warnings));
        Assert.Equal(9, positions.Offsets[0]);
    }

    [Fact]
    public void An_epoch_that_the_leader_does_not_know_is_not_sent_again()
    {
        Assert.Empty(_positions.Read(AtSeven with { EpochEnd = 7 }));
        Assert.Equal((7, 0), (_positions.Offsets[0], _positions.Epochs.Count));
    }
}

using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>How the leader of a topic with key.index=versions answers writers.</summary>
public sealed class KeyVersionsTests : RecordRig
{
    public KeyVersionsTests() => Config = Config with { KeyIndex = KeyIndexMode.Versions, VersionedPartitions = 1 };

    [Fact]
    public void Only_the_next_version_is_taken_also_after_a_restart()
    {
        LeadAlone();
        Assert.Equal(KafkaError.None, Write(version: 1));
        Restart();
        Assert.Equal(KafkaError.PolicyViolation, Write(version: 1));
        Assert.Equal(KafkaError.PolicyViolation, Write(version: 3));
        Assert.Equal(KafkaError.None, Write(version: 2));
    }

    /// <summary>Another leader may have taken version 2, so the writer must get an error that it retries.</summary>
    [Fact]
    public void A_leader_without_a_lease_reports_no_conflict()
    {
        LeadThree();
        Write(version: 1);
        Confirm();
        _replica.Lease.Extend(long.MaxValue);
        Assert.Equal(KafkaError.PolicyViolation, Write(version: 3));
        _replica.Lease.End();
        Assert.Equal(KafkaError.NotEnoughReplicas, Write(version: 3));
    }

    private KafkaError? Write(int version) => Produce(Record("key", "value", $"{VersionHeader.Name}={version}"));
}

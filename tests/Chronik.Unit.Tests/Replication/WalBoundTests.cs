using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Tests;

namespace Chronik.Replication.Tests;

/// <summary>What a producer sees when the WAL is at its bound.</summary>
public sealed class WalBoundTests : RecordRig
{
    [Fact]
    public void A_producer_is_told_why_it_must_retry_and_succeeds_after_the_checkpoints()
    {
        WalMaxBytes = 256 << 10;
        LeadAlone();
        Restart();
        NodeStorage storage = Node.Storage;
        GroupWriter other = new(storage, _buffers, Make.GroupA);
        while (storage.Wal.SizeBytes < 2 * WalMaxBytes)
        {
            other.Append(1, new byte[30_000]);
            storage.Wal.Writer.WriteQueued();
        }

        // These wait until the storage runs.
        Checkpoint own = new(_replica.Core.LastIndex, _replica.Core.Term, default, default, _replica.Core.HardState, default);
        storage.Checkpoint(Group, own, null);
        storage.Checkpoint(Make.GroupA, new Checkpoint(new LogIndex(other.Next - 1), default, default, default, default, default), null);

        Answer refused = Send();
        Assert.Equal(KafkaError.NotEnoughReplicas, refused.Error);
        Assert.EndsWith(
            $"has {storage.Wal.SizeBytes} of at most 524288 bytes (chronik.storage.wal-max-bytes = 262144)", refused.Message,
            StringComparison.Ordinal);

        storage.RunQueued();
        Assert.InRange(storage.Wal.SizeBytes, 0, WalMaxBytes);
        Assert.Equal(KafkaError.None, Send().Error);
        Assert.Equal(new KafkaOffset(1), _replica.View.HighWatermark);

        Answer Send()
        {
            Answer answer = new();
            _replica.Append(new BatchAppend(_buffers.Copy(Batch(0)), RequiredAcks.All, answer, 0));
            RunTasks();
            CompleteWrites();
            return answer;
        }
    }
}

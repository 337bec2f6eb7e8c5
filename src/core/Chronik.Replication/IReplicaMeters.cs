using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Measures the replicas of a node; by default, nothing. Thread-safe.</summary>
internal interface IReplicaMeters
{
    /// <summary>A replica starts an election.</summary>
    void ElectionStarted()
    {
    }

    /// <summary>A replica that had lost its data begins to be filled again.</summary>
    void RecoveryStarted()
    {
    }

    void Proposed(int entries)
    {
    }

    /// <summary>A leader sends entries, or asks where a log ends.</summary>
    void SentAppend()
    {
    }

    /// <summary>A follower receives such a message.</summary>
    void ReceivedAppend()
    {
    }

    /// <summary>A batch that this node appended as the leader is committed.</summary>
    void Committed(long bytes, long records)
    {
    }

    /// <summary>The time from the proposal of a client's batch to its commit.</summary>
    void CommittedAfter(TimeSpan time)
    {
    }

    /// <summary>The time from a proposal until a follower has it on disk.</summary>
    void ReplicatedAfter(TimeSpan time)
    {
    }

    void ReadRound()
    {
    }

    void ReadConfirmedAfter(TimeSpan time)
    {
    }

    void ReadTimedOut()
    {
    }

    void Duplicate()
    {
    }

    void Refused(KafkaError error)
    {
    }

    void ProducersChanged(int by)
    {
    }

    void Delivered(bool areLetters, int records)
    {
    }

    /// <summary>The time from the due time of a delivery's first record until the delivery begins.</summary>
    void DeliveredLate(TimeSpan time)
    {
    }

    void BacklogChanged(DeliveryBacklog before, DeliveryBacklog after)
    {
    }
}

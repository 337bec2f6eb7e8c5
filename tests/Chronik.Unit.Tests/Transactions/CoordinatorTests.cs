using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions.Tests;

public sealed class CoordinatorTests
{
    private readonly TransactionRig _rig = new();

    [Fact]
    public void A_transaction_ends_once_every_partition_has_its_marker()
    {
        InitProducerIdResponse producer = _rig.Init();
        Assert.Equal(0, producer.ProducerEpoch);
        Assert.Equal(KafkaError.None, _rig.Add(producer.ProducerId, 0, partition: 0));
        Assert.Equal(KafkaError.None, _rig.Add(producer.ProducerId, 0, partition: 1));
        _rig.HoldsMarkers = true;
        Assert.Equal(0, _rig.End(producer.ProducerId, 0, commits: true).ErrorCode);
        Assert.Equal("PrepareCommit", _rig.State());
        TransactionMarker marker = Assert.Single(_rig.Markers);
        Assert.True(marker.IsCommit);
        Assert.Equal(2, marker.Partitions.Count);
        int next = _rig.AskAdd(producer.ProducerId, 0);
        Assert.False(_rig.IsAnswered(next)); // It waits instead of failing.
        _rig.AnswerAll();
        Assert.Equal(KafkaError.None, _rig.AddError(next));
        Assert.Equal("Ongoing", _rig.State());
    }

    [Fact]
    public void A_new_producer_fences_the_old_one_and_aborts_its_transaction()
    {
        InitProducerIdResponse old = _rig.Init();
        _rig.Add(old.ProducerId, 0);
        InitProducerIdResponse next = _rig.Init();
        Assert.Equal((old.ProducerId, 2), (next.ProducerId, next.ProducerEpoch));
        Assert.Equal(KafkaError.ProducerFenced, _rig.Add(old.ProducerId, 0));
        Assert.Equal(KafkaError.ProducerFenced, (KafkaError)_rig.End(old.ProducerId, 0, commits: true).ErrorCode);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    public void A_commit_after_the_timeout_is_fenced(short version)
    {
        InitProducerIdResponse producer = _rig.Init(timeoutMs: 1000);
        _rig.Add(producer.ProducerId, 0, version: version);
        _rig.Pass(999);
        Assert.Equal("Ongoing", _rig.State());
        _rig.Pass(1);
        Assert.Equal("CompleteAbort", _rig.State());
        Assert.Equal(KafkaError.ProducerFenced, (KafkaError)_rig.End(producer.ProducerId, 0, commits: true, version).ErrorCode);
    }

    [Fact]
    public void A_waiting_EndTxn_of_a_lost_client_does_not_end_the_next_transaction()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.HoldsWrites = true;
        _rig.AskAdd(producer.ProducerId, 0);
        using CancellationTokenSource client = new();
        int late = _rig.AskEnd(producer.ProducerId, 0, commits: true, withdrawn: client.Token);
        client.Cancel();
        _rig.Commit();
        Assert.True(_rig.IsAnswered(late));
        Assert.Equal("Ongoing", _rig.State());
    }

    [Fact]
    public void A_decision_survives_its_coordinator()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0);
        _rig.HoldsMarkers = true;
        _rig.End(producer.ProducerId, 0, commits: true);
        long decision = _rig.Markers[0].Decision;
        _rig.Markers.Clear(); // They are lost with the coordinator.
        _rig.Restart();
        TransactionMarker again = Assert.Single(_rig.Markers);
        Assert.True(again.IsCommit);
        Assert.True(again.Decision >= decision);
        _rig.AnswerAll();
        Assert.Equal("CompleteCommit", _rig.State());
    }

    [Fact]
    public void Markers_are_repeated_until_confirmed_or_their_partition_is_deleted()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0, partition: 0);
        _rig.Add(producer.ProducerId, 0, partition: 1);
        _rig.HoldsMarkers = true;
        _rig.End(producer.ProducerId, 0, commits: false);
        _rig.Answer(_rig.Markers[0] with { Partitions = [new TopicPartition("a", 0)] });
        _rig.Answer(_rig.Markers[0] with { Partitions = [new TopicPartition("a", 1)] }, KafkaError.NotLeaderOrFollower);
        _rig.Pass(50);
        Assert.Equal([new TopicPartition("a", 1)], _rig.Markers[1].Partitions);
        _rig.Answer(_rig.Markers[1], KafkaError.UnknownTopicOrPartition);
        Assert.Equal("CompleteAbort", _rig.State());
    }

    [Fact]
    public void From_version_5_each_end_raises_the_epoch_once()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0, version: 5);
        EndTxnResponse ended = _rig.End(producer.ProducerId, 0, commits: true, version: 5);
        Assert.Equal((producer.ProducerId, 1), (ended.ProducerId, ended.ProducerEpoch));
        EndTxnResponse again = _rig.End(producer.ProducerId, 0, commits: true, version: 5);
        Assert.Equal((0, producer.ProducerId, 1), (again.ErrorCode, again.ProducerId, again.ProducerEpoch));
        Assert.Equal(KafkaError.InvalidTxnState, (KafkaError)_rig.End(producer.ProducerId, 1, commits: true, version: 5).ErrorCode);
        Assert.Equal(2, _rig.End(producer.ProducerId, 1, commits: false, version: 5).ProducerEpoch);
    }

    /// <summary>Where epochs do not rise with each transaction, the delayed request would end the next one (KAFKA-17754).</summary>
    [Fact]
    public void A_delayed_EndTxn_does_not_end_the_next_transaction()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0, version: 5);
        _rig.End(producer.ProducerId, 0, commits: true, version: 5);
        _rig.Add(producer.ProducerId, 1, version: 5);
        Assert.Equal(KafkaError.ProducerFenced, (KafkaError)_rig.End(producer.ProducerId, 0, commits: true, version: 5).ErrorCode);
        Assert.Equal("Ongoing", _rig.State());
        Assert.Equal(0, _rig.End(producer.ProducerId, 1, commits: false, version: 5).ErrorCode);
        Assert.Equal("CompleteAbort", _rig.State());
    }

    [Fact]
    public void A_producer_without_epochs_left_gets_a_new_id()
    {
        InitProducerIdResponse producer = _rig.Init();
        short epoch = 0;
        while (epoch < short.MaxValue - 1)
            epoch = _rig.End(producer.ProducerId, epoch, commits: false, version: 5).ProducerEpoch;
        _rig.Add(producer.ProducerId, epoch, version: 5);
        _rig.HoldsMarkers = true;
        EndTxnResponse ended = _rig.End(producer.ProducerId, epoch, commits: true, version: 5);
        Assert.NotEqual(producer.ProducerId, ended.ProducerId);
        Assert.Equal(0, ended.ProducerEpoch);
        Assert.Equal((producer.ProducerId, short.MaxValue), (_rig.Markers[0].ProducerId, _rig.Markers[0].ProducerEpoch));
        int next = _rig.AskAdd(ended.ProducerId, 0, version: 5);
        _rig.AnswerAll();
        Assert.Equal(KafkaError.None, _rig.AddError(next));
        _rig.HoldsMarkers = false;
        _rig.End(ended.ProducerId, 0, commits: false, version: 5);
        Assert.Equal(KafkaError.InvalidProducerIdMapping, _rig.Add(producer.ProducerId, epoch, version: 5));
    }

    [Fact]
    public void A_producer_whose_transaction_times_out_in_its_last_epoch_aborts_and_goes_on_with_a_new_id()
    {
        long id = _rig.Init(timeoutMs: 1000).ProducerId;
        short epoch = 0;
        while (epoch < short.MaxValue - 1) epoch = _rig.End(id, epoch, commits: false, version: 5).ProducerEpoch;
        _rig.Add(id, epoch, version: 5);
        _rig.HoldsMarkers = true;
        _rig.Pass(1000);
        Assert.Equal(KafkaError.ProducerFenced, (KafkaError)_rig.End(id, epoch, commits: true, version: 5).ErrorCode);

        int abort = _rig.AskEnd(id, epoch, commits: false, version: 5);
        _rig.AnswerAll();

        EndTxnResponse ended = _rig.Reply<EndTxnResponse>(abort);
        Assert.Equal((0, 0), (ended.ErrorCode, ended.ProducerEpoch));
        Assert.NotEqual(id, ended.ProducerId);
        _rig.Restart();
        Assert.Equal(ended.ProducerId, _rig.End(id, epoch, commits: false, version: 5).ProducerId); // The answer was lost.
        Assert.Equal(KafkaError.None, _rig.Add(ended.ProducerId, 0, version: 5));
    }

    [Fact]
    public void An_application_that_abandons_its_ids_locks_out_only_itself()
    {
        _rig.Limits = new TransactionLimits { Memory = new MemoryAccount(100_000) };
        _rig.Restart();
        int ids = 0;
        while (Init($"job-{ids}") == KafkaError.None) Assert.InRange(++ids, 0, 160);
        Assert.Equal(KafkaError.None, Init("billing-1"));

        KafkaError Init(string id) => (KafkaError)_rig.Reply<InitProducerIdResponse>(
            _rig.Ask(new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 1000 }, 4)).ErrorCode;
    }

    [Fact]
    public void While_the_memory_is_full_known_ids_are_loaded_and_work_and_a_new_one_waits_for_their_expiry()
    {
        _rig.Init();
        MemoryAccount memory = new(100);
        _rig.Limits = new TransactionLimits { Memory = memory };
        _rig.Restart();
        InitProducerIdRequest other = new() { TransactionalId = "other", TransactionTimeoutMs = 1000 };

        Assert.Equal((short)KafkaError.CoordinatorNotAvailable, _rig.Reply<InitProducerIdResponse>(_rig.Ask(other, 4)).ErrorCode);
        Assert.Contains("of 100 bytes (chronik.limits.transaction-memory)", Assert.Single(_rig.Core.Effects.Replies).Refusal);
        Assert.Equal(1, _rig.Init().ProducerEpoch);

        _rig.Pass(_rig.Limits.IdExpirationMs + 1);
        Assert.Equal(0, _rig.Reply<InitProducerIdResponse>(_rig.Ask(other, 4)).ErrorCode);
        _rig.Core.Stop();
        Assert.Equal(0, memory.Used);
    }

    [Fact]
    public void Epochs_rise_once_despite_refused_writes()
    {
        InitProducerIdResponse producer = _rig.Init(timeoutMs: 1000);
        _rig.Add(producer.ProducerId, 0);
        _rig.HoldsWrites = true;
        for (int i = 0; i < 5; i++)
        {
            _rig.Pass(1000);
            _rig.Fail(KafkaError.NotEnoughReplicas);
        }

        _rig.HoldsWrites = false;
        _rig.Pass(1000);
        Assert.Equal("CompleteAbort", _rig.State());
        Assert.Equal(2, _rig.Init().ProducerEpoch);
    }

    [Fact]
    public void A_decision_counts_once_it_is_committed_also_with_too_few_replicas_in_sync()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0);
        _rig.HoldsWrites = true;
        _rig.AskEnd(producer.ProducerId, 0, commits: true);
        _rig.Commit(KafkaError.NotEnoughReplicasAfterAppend);
        Assert.Equal("CompleteCommit", _rig.State());
    }

    [Fact]
    public void Refused_writes_are_repeated_after_a_pause()
    {
        _rig.Add(_rig.Init().ProducerId, 0);
        _rig.HoldsWrites = true;
        int next = _rig.AskInit();
        _rig.Fail(KafkaError.NotEnoughReplicas);
        Assert.Equal(0, _rig.Writing);
        _rig.Pass(new TransactionLimits().RetryMs);
        Assert.Equal(1, _rig.Writing);
        _rig.HoldsWrites = false;
        _rig.Commit();
        Assert.Equal(2, _rig.Reply<InitProducerIdResponse>(next).ProducerEpoch);
    }

    [Fact]
    public void A_producer_that_missed_its_new_epoch_gets_it_again()
    {
        InitProducerIdResponse producer = _rig.Init();
        InitProducerIdResponse raised = _rig.Init(producer.ProducerId, 0);
        InitProducerIdResponse again = _rig.Init(producer.ProducerId, 0);
        Assert.Equal((0, 1), (again.ErrorCode, again.ProducerEpoch));
        Assert.Equal(raised.ProducerEpoch, again.ProducerEpoch);
        _rig.Init();
        Assert.Equal(KafkaError.ProducerFenced, (KafkaError)_rig.Init(producer.ProducerId, 0).ErrorCode);
    }

    [Fact]
    public void A_request_that_waits_too_long_is_told_to_retry()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0);
        _rig.HoldsMarkers = true;
        _rig.End(producer.ProducerId, 0, commits: true);
        int waiting = _rig.AskInit();
        _rig.Pass(5000);
        Assert.Equal(KafkaError.ConcurrentTransactions, (KafkaError)_rig.Reply<InitProducerIdResponse>(waiting).ErrorCode);
    }

    [Fact]
    public void Bad_requests_change_nothing()
    {
        Assert.Equal(KafkaError.InvalidTransactionTimeout, (KafkaError)_rig.Init(timeoutMs: 900_001).ErrorCode);
        Assert.Equal(KafkaError.InvalidTransactionTimeout, (KafkaError)_rig.Init(timeoutMs: 0).ErrorCode);
        Assert.Equal(KafkaError.InvalidRequest, (KafkaError)_rig.Init(producerId: 5).ErrorCode);
        Assert.Equal(KafkaError.InvalidProducerIdMapping, _rig.Add(5, 0));
        Assert.Equal(0, _rig.Core.Count);
        InitProducerIdResponse producer = _rig.Init();
        Assert.Equal(KafkaError.InvalidTxnState, (KafkaError)_rig.End(producer.ProducerId, 0, commits: true).ErrorCode);
        Assert.Equal(KafkaError.InvalidProducerIdMapping, _rig.Add(producer.ProducerId + 1, 0));
        Assert.Equal(KafkaError.InvalidTxnState, _rig.Add(producer.ProducerId, 0, verifies: true));
        Assert.Equal("Empty", _rig.State());
    }

    [Fact]
    public void A_successor_needs_only_the_live_state()
    {
        InitProducerIdResponse producer = _rig.Init();
        _rig.Add(producer.ProducerId, 0);
        _rig.Core.Effects.Clear();
        _rig.Core.WriteLiveState();
        _rig.Log.Clear();
        _rig.Log.AddRange(_rig.Core.Effects.Writes.SelectMany(write => write.Records));
        _rig.Restart();
        Assert.Equal("Ongoing", _rig.State());
        Assert.Equal(0, _rig.End(producer.ProducerId, 0, commits: true).ErrorCode);
    }

    [Fact]
    public void A_transactional_id_is_kept_while_the_clock_may_be_ahead()
    {
        _rig.Init();
        _rig.Core.LimitExpiry(() => 0);
        _rig.Pass(new TransactionLimits().IdExpirationMs);
        Assert.Equal(1, _rig.Core.Count);
        _rig.Core.LimitExpiry(() => long.MaxValue);
        _rig.Pass(60_000);
        Assert.Equal(0, _rig.Core.Count);
    }

    [Fact]
    public void A_transaction_times_out_although_the_former_coordinator_was_ahead()
    {
        _rig.Add(_rig.Init(timeoutMs: 1000).ProducerId, 0);
        _rig.Now -= 500_000;
        _rig.Restart();
        _rig.Pass(1000);
        Assert.Equal("CompleteAbort", _rig.State());
    }

    [Fact]
    public void An_unused_transactional_id_is_forgotten()
    {
        _rig.Init();
        _rig.Pass(new TransactionLimits().IdExpirationMs);
        Assert.Equal(0, _rig.Core.Count);
        Assert.Null(_rig.Log[^1].Value);
    }
}

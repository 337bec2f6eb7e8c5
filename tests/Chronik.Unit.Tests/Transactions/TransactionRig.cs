using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions.Tests;

/// <summary>
/// A coordinator with a log, a clock and partitions in memory. Commits writes and answers markers at once, unless the test holds them.
/// </summary>
internal sealed class TransactionRig
{
    public const string Id = "t";

    private readonly Dictionary<int, IResponseMessage> _replies = [];
    private readonly List<CoordinatorWrite> _held = [];
    private int _token;
    private long _nextProducerId = 1000;

    public TransactionRig() => Restart();

    /// <summary>Takes effect at the next restart.</summary>
    public TransactionLimits Limits { get; set; } = new();

    public TransactionCoordinator Core { get; private set; } = null!;

    public long Now { get; set; } = 1_000_000;

    public List<CoordinatorRecord> Log { get; } = [];

    public bool HoldsWrites { get; set; }

    /// <summary>Number of writes on their way to the log.</summary>
    public int Writing => _held.Count;

    /// <summary>The markers without an answer.</summary>
    public List<TransactionMarker> Markers { get; } = [];

    public bool HoldsMarkers { get; set; }

    public long? WakeAt { get; private set; }

    public int Ask(IRequestMessage request, short version, CancellationToken withdrawn = default)
    {
        int token = _token++;
        Step(() => Core.Ask(token, request, version, withdrawn));
        return token;
    }

    public bool IsAnswered(int token) => _replies.ContainsKey(token);

    public T Reply<T>(int token) where T : IResponseMessage => Assert.IsType<T>(_replies[token]);

    public InitProducerIdResponse Init(long producerId = -1, short epoch = -1, int timeoutMs = 60_000) =>
        Reply<InitProducerIdResponse>(AskInit(producerId, epoch, timeoutMs));

    public int AskInit(long producerId = -1, short epoch = -1, int timeoutMs = 60_000) => Ask(
        new InitProducerIdRequest
        {
            TransactionalId = Id,
            TransactionTimeoutMs = timeoutMs,
            ProducerId = producerId,
            ProducerEpoch = epoch,
        },
        4);

    public KafkaError Add(long producerId, short epoch, int partition = 0, short version = 4, bool verifies = false) =>
        AddError(AskAdd(producerId, epoch, partition, version, verifies));

    public KafkaError AddError(int token) =>
        (KafkaError)Reply<AddPartitionsToTxnResponse>(token)
            .ResultsByTransaction[0].TopicResults[0].ResultsByPartition[0].PartitionErrorCode;

    public int AskAdd(long producerId, short epoch, int partition = 0, short version = 4, bool verifies = false) => Ask(
        new AddPartitionsToTxnRequest
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = Id, ProducerId = producerId, ProducerEpoch = epoch, VerifyOnly = verifies,
                    Topics = [new() { Name = "a", Partitions = [partition] }],
                },
            ],
        },
        version);

    public EndTxnResponse End(long producerId, short epoch, bool commits, short version = 4) =>
        Reply<EndTxnResponse>(AskEnd(producerId, epoch, commits, version));

    public int AskEnd(long producerId, short epoch, bool commits, short version = 4, CancellationToken withdrawn = default) => Ask(
        new EndTxnRequest { TransactionalId = Id, ProducerId = producerId, ProducerEpoch = epoch, Committed = commits },
        version,
        withdrawn);

    public string State()
    {
        DescribeTransactionsRequest describe = new() { TransactionalIds = [Id] };
        return Reply<DescribeTransactionsResponse>(Ask(describe, 0)).TransactionStates[0].TransactionState;
    }

    public void Pass(long ms)
    {
        long until = Now + ms;
        while (WakeAt is { } wake && wake <= until)
        {
            Now = Math.Max(Now, wake);
            Step(Core.Tick);
        }

        Now = until;
        Step(Core.Tick);
    }

    public CommitHold Hold(int limitMs, Func<TopicPartition, bool>? needsMarker = null)
    {
        CommitHold hold = new(limitMs) { NeedsMarker = needsMarker ?? (_ => true) };
        Step(() => Core.HoldCommits(hold));
        return hold;
    }

    public void Release(CommitHold hold) => Step(() => Core.ReleaseCommits(hold));

    public void Commit(KafkaError remark = KafkaError.None)
    {
        while (_held.Count > 0)
        {
            CoordinatorWrite write = _held[0];
            _held.RemoveAt(0);
            Log.Add(write.Records[0]);
            Step(() => Core.Settle(write.Id, remark, new KafkaOffset(Log.Count)));
        }
    }

    public void Fail(KafkaError error)
    {
        long last = _held[^1].Id;
        _held.Clear();
        Step(() => Core.Settle(last, error, KafkaOffset.Unknown));
    }

    public void Answer(TransactionMarker marker, KafkaError error = KafkaError.None)
    {
        foreach (TopicPartition partition in marker.Partitions)
            Step(() => Core.Marked(marker.TransactionalId, marker.Decision, partition, error));
    }

    public void AnswerAll()
    {
        TransactionMarker[] markers = [.. Markers];
        Markers.Clear();
        foreach (TransactionMarker marker in markers) Answer(marker);
    }

    /// <summary>Another node takes over with the committed log.</summary>
    public void Restart()
    {
        _held.Clear();
        Core = new TransactionCoordinator(Limits, () => Now);
        for (int i = 0; i < Log.Count; i++) Core.Load(Log[i].Key, Log[i].Value, new KafkaOffset(i + 1));
        Step(Core.Loaded);
    }

    private void Step(Action input)
    {
        Core.Effects.Clear();
        input();
        foreach (CoordinatorReply reply in Core.Effects.Replies) _replies.Add((int)reply.Token, reply.Response);
        _held.AddRange(Core.Effects.Writes);
        TransactionMarker[] markers = [.. Core.Effects.Markers];
        Markers.AddRange(markers);
        WakeAt = Core.Effects.WakeAtMs;
        if (Core.Effects.NeedsProducerIds)
        {
            _nextProducerId += 10;
            Step(() => Core.AddProducerIds(_nextProducerId, 1));
        }

        if (!HoldsWrites) Commit();
        if (!HoldsMarkers) AnswerAll();
    }
}

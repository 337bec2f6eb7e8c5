using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Hosting;

/// <summary>
/// Writes each record exactly once, and in order within a partition. Sends one request at a time; records that arrive meanwhile go into the
/// next one. If a partition has no leader, its batch is repeated, and the other partitions continue.
/// </summary>
internal sealed class ProducerActor<T> : ReceiveActor, IWithTimers
    where T : class
{
    private const short Version = 9;
    private const short InitVersion = 1;
    private const int TimeoutMs = 1_000; // How long one partition may delay the others.
    private const int RequestBytes = 512 << 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromMinutes(2); // Kafka's default for delivery.timeout.ms.

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HostedBroker _broker = HostedBroker.Of(Context.System);
    private readonly Dictionary<int, PartitionWriter> _partitions = [];
    private readonly string _topic;
    private BrokerConnection? _connection;
    private TopicId _topicId;
    private int _question; // The number of the request. Odd while it is pending.
    private long _usedAt;
    private uint _turn; // Chooses the partition of records without a key. Changes with each request.

    public ProducerActor(string topic)
    {
        _topic = topic;
        Receive<Produce<T>>(record => Take(() => new WaitingRecord(
            record.Key is null ? null : Encoding.UTF8.GetBytes(record.Key),
            record.Value is null ? null : RecordFormat.Write(record.Value),
            Asker)));
        Receive<FailedRecord>(record => Take(() => new WaitingRecord(record.Key, record.Value, Asker) { Headers = record.Headers }));
        Receive<Answer<InitProducerIdResponse>>(IsAwaited, got =>
        {
            _question++;
            InitProducerIdResponse answer = got.Response;
            if (answer.ErrorCode == 0)
            {
                foreach (PartitionWriter partition in _partitions.Values)
                    if (partition.NeedsId) partition.Become(answer);
                Write();
                return;
            }

            string problem = $"{_topic}: the broker assigns no producer id at the moment: {(KafkaError)answer.ErrorCode}";
            foreach (PartitionWriter partition in _partitions.Values.Where(partition => partition is { NeedsId: true, HasRecords: true }))
            {
                if (partition.Age > DeliveryTimeout) Refuse(partition.Clear(), new TimeoutException(problem));
                else partition.Pause(Pause);
            }

            Write();
        });
        Receive<Answer<ProduceResponse>>(IsAwaited, got =>
        {
            _question++;
            foreach (ProduceResponse.PartitionProduceResponse partition in got.Response.Responses[0].PartitionResponses) Take(partition);
            Write();
        });
        Receive<Lost>(IsAwaited, lost =>
        {
            _question++;
            CloseConnection();
            IOException reason = new($"{_topic}: the broker has stopped; the record may be written or not", lost.Reason);
            foreach (PartitionWriter partition in _partitions.Values) Refuse(partition.Clear(), reason);
        });
        Receive<IAboutQuestion>(_ => { });
        Receive<GoOn>(_ => Write());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    // Code outside of actors does not wait for an answer, which would become a dead letter.
    private IActorRef Asker => Sender.Equals(Context.System.DeadLetters) ? ActorRefs.Nobody : Sender;

    protected override void PostStop() => CloseConnection();

    private void Take(Func<WaitingRecord> make)
    {
        try
        {
            if (!_broker.Node.Metadata.Topics.TryGetValue(_topic, out TopicImage? topic))
                throw new InvalidOperationException(
                    $"There is no topic {_topic}: add it to {nameof(ChronikHostingOptions)}.{nameof(ChronikHostingOptions.Topics)}.");
            if (topic.Id != _topicId) foreach (PartitionWriter known in _partitions.Values) known.Forget();
            _topicId = topic.Id;
            WaitingRecord record = make();
            int partitions = topic.Partitions.Length;
            int number = record.Key is null ? (int)(_turn % (uint)partitions) : Partitioner.PartitionOf(record.Key, partitions);
            if (!_partitions.TryGetValue(number, out PartitionWriter? partition)) _partitions[number] = partition = new PartitionWriter();
            partition.Add(record);
        }
        catch (Exception e)
        {
            Refuse(Asker, e);
            return;
        }

        Write();
    }

    /// <summary>Sends the waiting records, unless a request is pending.</summary>
    private void Write()
    {
        if (_question % 2 == 1) return;
        KeyValuePair<int, PartitionWriter>[] ready = [.. _partitions.Where(one => one.Value.IsReady)];
        if (ready.Length == 0)
        {
            if (_partitions.Values.Any(partition => partition.HasRecords))
                Timers.StartSingleTimer(nameof(GoOn), GoOn.Instance, Pause);
            return;
        }

        // The broker closes idle connections, so one that was idle for half of that time is replaced.
        if (Stopwatch.GetElapsedTime(_usedAt) > _broker.MaxIdle / 2) CloseConnection();
        _usedAt = Stopwatch.GetTimestamp();
        _connection ??= _broker.Connect();
        if (ready.Any(one => one.Value.NeedsId))
        {
            InitProducerIdRequest question = new() { TransactionalId = null, TransactionTimeoutMs = TimeoutMs };
            Ask(question, InitVersion);
            return;
        }

        _turn++;
        List<ProduceRequest.PartitionProduceData> batches = [];
        int left = RequestBytes;
        int most = Math.Min(RequestBytes, MaxMessageBytes);
        foreach ((int number, PartitionWriter partition) in ready.OrderByDescending(one => one.Value.Age))
        {
            if (left <= 0) break; // The next request takes the rest.
            byte[] batch = partition.Batch(Math.Min(left, most));
            left -= batch.Length;
            batches.Add(new ProduceRequest.PartitionProduceData { Index = number, Records = new MemoryRecords(batch) });
        }

        ProduceRequest request = new()
        {
            Acks = -1,
            TimeoutMs = TimeoutMs,
            TopicData = [new() { Name = _topic, PartitionData = batches }],
        };
        Ask(request, Version);
    }

    private void Ask<TResponse>(IRequestMessage<TResponse> request, short version)
        where TResponse : IResponseMessage
    {
        int question = ++_question;
        _connection!.AskAsync(request, version).PipeTo(
            Self, success: response => new Answer<TResponse>(response, question), failure: reason => new Lost(reason, question));
    }

    private bool IsAwaited(IAboutQuestion message) => message.Question == _question;

    private int MaxMessageBytes => _broker.Node is var node && node.Metadata.Topics.TryGetValue(_topic, out TopicImage? topic)
        ? TopicConfigs.Parse(node.Metadata, topic, node.Id, node.Settings).MaxMessageBytes : RequestBytes;

    private void Take(ProduceResponse.PartitionProduceResponse answer)
    {
        PartitionWriter partition = _partitions[answer.Index];
        KafkaError error = (KafkaError)answer.ErrorCode;
        string problem = $"{_topic}-{answer.Index}: {error}. {answer.ErrorMessage}".TrimEnd();
        if (error == KafkaError.None)
        {
            WaitingRecord[] written = partition.Written();
            for (int i = 0; i < written.Length; i++) written[i].Asker.Tell(new Produced(answer.Index, answer.BaseOffset + i));
        }
        else if (!error.IsRetriable())
        {
            Refuse(partition.GiveUp(), new InvalidOperationException(problem));
        }
        else if (partition.Age > DeliveryTimeout)
        {
            Refuse(partition.GiveUp(), new TimeoutException($"{problem}; the record may be written or not"));
        }
        else
        {
            partition.Pause(Pause);
        }
    }

    private void Refuse(WaitingRecord[] records, Exception reason)
    {
        foreach (WaitingRecord record in records) Refuse(record.Asker, reason);
    }

    private void Refuse(IActorRef asker, Exception reason)
    {
        if (asker.IsNobody()) _log.Error(reason, "A record was not written, and its sender does not wait for an answer");
        else asker.Tell(new Status.Failure(reason));
    }

    private void CloseConnection()
    {
        _connection?.Dispose();
        _connection = null;
    }

    /// <summary>Answers to an earlier request are ignored, and are not logged as dead letters.</summary>
    private interface IAboutQuestion : IDeadLetterSuppression
    {
        int Question { get; }
    }

    private sealed record Answer<TResponse>(TResponse Response, int Question) : IAboutQuestion;

    private sealed record Lost(Exception Reason, int Question) : IAboutQuestion;

    private sealed class GoOn
    {
        public static readonly GoOn Instance = new();
    }
}

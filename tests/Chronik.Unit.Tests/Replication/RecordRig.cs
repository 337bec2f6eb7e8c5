using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>A replica with a producer, for the features that look into records.</summary>
public abstract class RecordRig : ReplicaRig
{
    private const long TransactionalProducer = 7;
    private const int Rounds = 10;

    private protected static readonly NodeId Third = new(3);

    private protected long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="headers">Each as NAME=VALUE.</param>
    private protected RecordBatchBuilder Record(string key, string value, params string[] headers) => new RecordBatchBuilder().Add(
        NowMs, Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value),
        [.. headers.Select(one => one.Split('=')).Select(one => KeyValuePair.Create(one[0], (byte[]?)Encoding.ASCII.GetBytes(one[1])))]);

    /// <summary>Returns the answer; null if it waits for a follower.</summary>
    private protected KafkaError? Produce(RecordBatchBuilder batch) => Produce(batch.Build());

    private protected void BeginTransaction(RecordBatchBuilder batch)
    {
        (batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence, batch.IsTransactional) = (TransactionalProducer, 0, 0, true);
        Assert.Equal(KafkaError.None, Produce(batch));
    }

    private protected void EndTransaction(bool isCommit) =>
        Assert.Equal(KafkaError.None, Produce(TransactionMarkers.Build(TransactionalProducer, 0, isCommit, coordinatorEpoch: 1, NowMs)));

    private protected void DeleteBefore(long offset)
    {
        _replica.DeleteRecords(new KafkaOffset(offset), _ => { });
        Settle();
        Assert.Equal(offset, _replica.View.LogStartOffset.Value);
    }

    private protected void Configure(TopicConfig config) => _replica.Configure(Config = config);

    private protected void LeadThree()
    {
        Start(Self, Other, Third);
        Elect(term: 1);
    }

    /// <summary>Node 2 has all entries.</summary>
    private protected void Confirm()
    {
        RaftMessage reply = new() { Kind = MessageKind.AppendReply, From = Other, To = Self, Term = _replica.Core.Term };
        Receive(reply with { Index = _replica.Core.LastIndex, NextOffset = _replica.Core.NextOffset });
        Settle();
    }

    /// <summary>Runs tasks and writes for some rounds. It cannot wait for the last task, because timers set themselves again.</summary>
    private protected void Settle()
    {
        for (int round = 0; round < Rounds; round++)
        {
            RunTasks();
            CompleteWrites();
        }
    }

    private protected Answer Send(byte[] batch, RequiredAcks acks = RequiredAcks.All)
    {
        Answer answer = new();
        _replica.Append(new BatchAppend(_buffers.Copy(batch), acks, answer, 0) { ConfirmedAt = _replica.View.HighWatermark });
        Settle();
        return answer;
    }

    private KafkaError? Produce(byte[] batch) => Send(batch).Error;

    private protected sealed class Answer : IAppendSink
    {
        public KafkaError? Error { get; private set; }

        public string? Message { get; private set; }

        public void Appended(int slot, in AppendResult result) => (Error, Message) = (result.Error, result.Message);
    }
}

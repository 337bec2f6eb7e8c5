using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>The replica of a schedule, with a segment for each batch. The test plays the target.</summary>
public abstract class DeliveryRig : RecordRig
{
    private protected const string Target = "target";

    protected DeliveryRig() => Config = Config with
    {
        IsCompacted = false,
        SegmentBytes = 100,
        RetentionMs = 1,
        TimestampType = TimestampType.LogAppendTime,
        Schedule = new ScheduleConfig(Target, DelayMs: 0, MaxDelayMs: 1_000_000, MaxRecords: 100, ResumeAtMs: 0),
    };

    private protected SenderStatus Status => Assert.Single(_replica.DescribeSenders(maxRecords: 10)!);

    private protected static List<string> ValuesOf(Delivery move)
    {
        List<string> values = [];
        foreach (RecordView copy in new RecordBatchView(move.Batch).Records()) values.Add(Encoding.ASCII.GetString(copy.Value));
        return values;
    }

    /// <summary>The header of a record that is due in some seconds.</summary>
    private protected string In(int seconds) => $"{ScheduleHeaders.DeliverAt}={NowMs + (seconds * 1_000L)}";

    private protected void Write(string value, params string[] headers) =>
        Assert.Equal(KafkaError.None, Produce(Record("key", value, headers)) ?? KafkaError.None);

    private protected void Pass(double seconds)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Settle();
    }

    /// <summary>Lets time pass, and the target take each move. Returns the values that arrive.</summary>
    private protected List<string> DeliverAfter(double seconds)
    {
        Pass(seconds);
        List<string> values = [];
        while (_outside.Moves.Count > 0 && values.Count < 100) values.AddRange(ValuesOf(AnswerDelivery(KafkaError.None)));
        return values;
    }

    /// <summary>Takes the one move that is on its way, without an answer.</summary>
    private protected Delivery TakeDelivery()
    {
        Assert.Single(_outside.Moves);
        return _outside.Moves.Dequeue();
    }

    private protected Delivery AnswerDelivery(KafkaError error)
    {
        Delivery move = TakeDelivery();
        _replica.DeliverySent(move, error, null);
        Settle();
        return move;
    }

    /// <summary>Returns where the log begins afterwards.</summary>
    private protected long ApplyRetention()
    {
        Pass(1);
        _replica.ApplyRetention();
        Settle();
        return _replica.View.LogStartOffset.Value;
    }
}

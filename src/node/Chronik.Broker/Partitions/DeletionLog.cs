using Akka.Event;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Logs what replicas deleted, with one line for each topic.</summary>
internal sealed class DeletionLog(ILoggingAdapter logger)
{
    /// <summary>After the first deletion the log waits this long, so that the topic's other partitions get into the same line.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Topic, bool IsAsked), Totals> _deleted = [];

    /// <summary>Adds a deletion. Returns true for the first since the last <see cref="Write"/>.</summary>
    public bool Add(RecordsDeleted deleted)
    {
        bool isFirst = _deleted.Count == 0;
        (string, bool) key = (deleted.Topic, deleted.IsAsked);
        Totals before = _deleted.GetValueOrDefault(key);
        _deleted[key] = new Totals(before.Partitions + 1, before.Records + deleted.Records, before.Bytes + deleted.Bytes);
        return isFirst;
    }

    public void Write()
    {
        foreach (((string topic, bool isAsked), Totals totals) in _deleted)
        {
            logger.Info(
                "{0} deleted {1} records ({2} bytes) from {3} partitions of {4}",
                isAsked ? "a request" : "retention", totals.Records, totals.Bytes, totals.Partitions, topic);
        }

        _deleted.Clear();
    }

    private readonly record struct Totals(int Partitions, long Records, long Bytes);
}

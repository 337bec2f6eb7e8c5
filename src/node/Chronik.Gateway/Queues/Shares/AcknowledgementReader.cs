using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Shares;

/// <summary>Reads a member's acknowledgements for one partition. ShareFetch and ShareAcknowledge have the same form.</summary>
/// <param name="isRenewal">True if the request says that it renews locks.</param>
/// <param name="mayRenew">True if the group allows that.</param>
internal sealed class AcknowledgementReader(bool isRenewal, bool mayRenew)
{
    private readonly List<Acknowledgement> _all = [];
    private long _next;

    public IReadOnlyList<Acknowledgement> All => _all;

    /// <summary>The partition's error. With an error, none of its acknowledgements count.</summary>
    public KafkaError Error { get; private set; }

    /// <summary>The reason for the error; null without one.</summary>
    public string? Message { get; private set; }

    /// <summary>Adds the records from one offset to another, both included.</summary>
    /// <param name="types">One for each record, or one for all.</param>
    public void Add(long first, long last, IReadOnlyList<sbyte> types, short delivery = 0, bool isReturn = false, string? exception = null)
    {
        if (Error != KafkaError.None) return;
        (Error, Message) = Check(first, last, types, exception);
        if (Error != KafkaError.None) return;

        // Each run of records with the same type becomes one acknowledgement.
        int begin = 0;
        for (int i = 0; i < types.Count; i++)
        {
            bool isLast = i + 1 == types.Count;
            if (!isLast && types[i + 1] == types[i]) continue;
            KafkaOffset next = new(isLast ? last + 1 : first + i + 1);
            _all.Add(new Acknowledgement(new KafkaOffset(first + begin), next, (AcknowledgeType)types[i])
            {
                Delivery = delivery,
                IsReturn = isReturn,
                Exception = exception,
            });
            begin = i + 1;
        }

        _next = last + 1;
    }

    private (KafkaError, string?) Check(long first, long last, IReadOnlyList<sbyte> types, string? exception)
    {
        if (exception is not null && Encoding.UTF8.GetByteCount(exception) > DeadLetterHeaders.ExceptionBytesMax)
            return (KafkaError.InvalidRequest, $"The text of an exception may have {DeadLetterHeaders.ExceptionBytesMax} bytes.");
        if (first < _next || last < first || last == long.MaxValue)
            return (KafkaError.InvalidRequest, $"The offsets {first} to {last} must rise, from {_next} on.");
        if (types.Count == 0 || (types.Count > 1 && types.Count != last - first + 1))
            return (KafkaError.InvalidRequest, $"The offsets {first} to {last} need one type, or one each. They have {types.Count}.");
        if (types.Any(type => type is < 0 or > (sbyte)AcknowledgeType.Renew))
            return (KafkaError.InvalidRequest, $"The offsets {first} to {last} have a type of acknowledgement that is not known.");
        if (!types.Contains((sbyte)AcknowledgeType.Renew)) return (KafkaError.None, null);
        if (!isRenewal) return (KafkaError.InvalidRequest, "A request that renews locks must set IsRenewAck.");
        return mayRenew
            ? (KafkaError.None, null)
            : (KafkaError.InvalidRecordState, "Locks cannot be renewed: the group has share.renew.acknowledge.enable = false.");
    }
}

namespace Chronik.Protocol.RecordBatches;

/// <summary>The headers of a share group's dead letter (KIP-1191). All values are text.</summary>
internal static class DeadLetterHeaders
{
    public const string Prefix = "__dlq.errors.";
    public const string Topic = Prefix + "topic";
    public const string Partition = Prefix + "partition";
    public const string Offset = Prefix + "offset";
    public const string Group = Prefix + "group";
    public const string DeliveryCount = Prefix + "delivery.count";
    public const string Message = Prefix + "message";

    /// <summary>Not in Kafka. "true" if the letter has the record's key, value and headers, any of which may be missing anyway.</summary>
    public const string Copied = Prefix + "copied";

    /// <summary>Not in Kafka. Why the letter has no copy, although its group asks for one.</summary>
    public const string Remark = Prefix + "remark";

    /// <summary>Not in Kafka. In a letter without a copy: the id of the record's topic, whose name may go to a new one.</summary>
    public const string TopicId = Prefix + "topic.id";

    /// <summary>Not in Kafka. The type and the message of the exception with which the last delivery failed, if the member told.</summary>
    public const string Exception = Prefix + "exception";

    /// <summary>The longest value of <see cref="Exception"/>, in bytes of UTF-8.</summary>
    public const int ExceptionBytesMax = 512;

    // Kafka's two values of Message. Programs compare them for equality.
    public const string Rejected = "Offset rejected by client.";
    public const string DeliveredTooOften = "Offset delivery count exceeded the threshold.";
}

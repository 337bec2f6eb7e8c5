namespace Chronik.Client;

/// <summary>Why a span has failed.</summary>
/// <param name="Type">OpenTelemetry's error.type. It has few values, so that metrics can group by it.</param>
internal sealed record SpanError(string Type, string Text)
{
    public static readonly SpanError NotAcknowledged = new("not_acknowledged", "the record was not acknowledged");
    public static readonly SpanError Revoked = new("revoked", "the partition has moved to another member of the group");
    public static readonly SpanError Retried = new("retried", "the record is retried");
    public static readonly SpanError Rejected = new("rejected", "the record was rejected");

    public static SpanError Of(Exception failure) => new(failure.GetType().FullName!, failure.Message);
}

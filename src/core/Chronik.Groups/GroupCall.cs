using Chronik.Model;

namespace Chronik.Groups;

/// <summary>Who sent a request, as DescribeGroups shows it.</summary>
/// <param name="ClientId">The client id of the request header; empty when the client gave none.</param>
/// <param name="ClientHost">The client's address in Kafka's form, for example <c>/127.0.0.1</c>.</param>
internal readonly record struct RequestOrigin(string ClientId, string ClientHost)
{
    /// <summary>Says whether the client may see a topic; null when it may see all. Thread-safe.</summary>
    public Func<string, bool>? MaySee { get; init; }

    /// <summary>The client's user; null without a login. The groups that the client creates count for that user's memory.</summary>
    public string? User { get; init; }
}

/// <summary>A request that the coordinator has yet to answer.</summary>
/// <param name="Token">The caller's handle for the request. It comes back with the answer.</param>
/// <param name="ConfirmedAt">Only for TxnOffsetCommit: see <c>CoordinatorTransaction.ConfirmedAt</c>.</param>
internal sealed record GroupCall(object Token, short Version, RequestOrigin Origin, KafkaOffset? ConfirmedAt);

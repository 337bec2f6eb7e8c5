namespace Chronik.Client;

/// <summary>The headers of a dead letter that a subscription of Chronik.Hosting writes. Older ones have only the first three.</summary>
internal static class SubscriptionHeaders
{
    public const string Prefix = "chronik.";
    public const string Topic = Prefix + "topic";
    public const string Partition = Prefix + "partition";
    public const string Offset = Prefix + "offset";
    public const string Group = Prefix + "group";
    public const string Attempts = Prefix + "attempts";
    public const string Error = Prefix + "error";
}

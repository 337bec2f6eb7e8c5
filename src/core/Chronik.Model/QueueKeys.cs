namespace Chronik.Model;

/// <summary>The names of the settings of a queue that both the client and the broker use.</summary>
internal static class QueueKeys
{
    public const string Reset = "share.auto.offset.reset";
    public const string DeliveryLimit = "share.delivery.count.limit";
    public const string Isolation = "share.isolation.level";
    public const string ReadCommitted = "read_committed";
    public const string Ordering = "share.ordering";
    public const string ByKey = "key";
    public const string Backoff = "share.retry.backoff.ms";
    public const string ValueTypes = "share.value.types";
    public const string LetterTopic = "errors.deadletterqueue.topic.name";
    public const string LetterCopies = "errors.deadletterqueue.copy.record.enable";
    public const string TakesLetters = "errors.deadletterqueue.group.enable";

    /// <summary>The items of a setting that is a list: trimmed, and without empty ones.</summary>
    public static string[] ItemsOf(string? value) =>
        value?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
}

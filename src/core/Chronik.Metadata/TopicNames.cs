namespace Chronik.Metadata;

/// <summary>The names of internal topics, and the rules for topic names.</summary>
internal static class TopicNames
{
    /// <summary>Holds committed offsets and groups.</summary>
    public const string ConsumerOffsets = "__consumer_offsets";

    /// <summary>Holds transactions.</summary>
    public const string TransactionState = "__transaction_state";

    /// <summary>Holds the cluster's metadata. The metadata image does not list it, because all nodes know it.</summary>
    public const string ClusterMetadata = "__cluster_metadata";

    /// <summary>Holds the schema registry. It is not internal: MirrorMaker, or another registry, may write to it.</summary>
    public const string Schemas = "_schemas";

    public const int MaxLength = 249;

    public static bool IsInternal(string name) => name is ConsumerOffsets or TransactionState or ClusterMetadata;

    /// <summary>Why a topic cannot have this name; null if it can.</summary>
    public static string? Refusal(string? name)
    {
        if (string.IsNullOrEmpty(name)) return "Topic name is invalid: the empty string is not allowed";
        if (name is "." or "..") return "Topic name is invalid: '.' and '..' are not allowed";
        if (name.Length > MaxLength) return $"Topic name is invalid: {name.Length} characters are more than the {MaxLength} allowed";
        foreach (char c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('.' or '_' or '-'))
                return $"Topic name is invalid: '{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'";
        }

        return null;
    }
}

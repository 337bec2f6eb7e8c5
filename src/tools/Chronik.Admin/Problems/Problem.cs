namespace Chronik.Admin;

/// <summary>One entry of the list of problems that <c>cluster status</c>, the console and the API share.</summary>
/// <param name="Kind">For scripts, such as outage, unfit-node, group or dead-letters. Later versions may add kinds.</param>
/// <param name="Subject">The nodes, the group or the topic, such as "node 3".</param>
/// <param name="Level">bad or warn.</param>
/// <param name="What">One or two sentences.</param>
/// <param name="Command">The command to run next. It lacks the address of the cluster.</param>
internal sealed record Problem(string Kind, string Subject, string Level, string What, string Command)
{
    public const string Bad = "bad";
    public const string Warn = "warn";

    public const string StatusCommand = "chronik cluster status";

    /// <summary>Further symptoms, or the cause; null if there is nothing more to say.</summary>
    public string? More { get; init; }

    /// <summary>What clients notice; null if unknown.</summary>
    public string? Clients { get; init; }

    /// <summary>What to do; null if the command says it all.</summary>
    public string? Advice { get; init; }

    /// <summary>When it began, in milliseconds since 1970; null if unknown.</summary>
    public long? SinceMs { get; init; }

    /// <summary>The console's page about it, such as #/groups/billing; null if there is none.</summary>
    public string? Page { get; init; }

    public static string PageOf(params string[] parts) => $"#/{string.Join('/', parts.Select(Uri.EscapeDataString))}";

    /// <summary>Null if no part has any text.</summary>
    public static string? Join(params string?[] sentences) =>
        string.Join(' ', sentences.Where(one => !string.IsNullOrEmpty(one))) is { Length: > 0 } text ? text : null;

    /// <summary>Begins with a capital, and ends with one full stop.</summary>
    public static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";
}

/// <summary>The values of <see cref="Problem.Kind"/>.</summary>
internal static class ProblemKinds
{
    public const string Outage = "outage";
    public const string UnfitNode = "unfit-node";
    public const string SilentNode = "silent-node";
    public const string Node = "node";
    public const string NodeWithoutWrites = "node-without-writes";
    public const string UnreachableAddress = "unreachable-address";
    public const string TopicsAtRisk = "topics-at-risk";
    public const string Backup = "backup";
    public const string AbandonedImport = "abandoned-import";
    public const string BlockedDelivery = "blocked-delivery";
    public const string DroppedRecords = "dropped-records";
    public const string HeldRecords = "held-records";
    public const string DeadLetters = "dead-letters";
    public const string Group = "group";
}

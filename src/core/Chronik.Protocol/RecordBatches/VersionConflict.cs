using System.Globalization;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// A record is not the next version of its key. Kafka has no error code for that, so clients recognise the text of the POLICY_VIOLATION.
/// The text is part of the protocol: it must never change.
/// </summary>
/// <param name="Actual">The key's version; null for a producer that may not read the topic.</param>
internal readonly record struct VersionConflict(long? Actual)
{
    private const string Mark = "is not the next version of its key";
    private const string BeforeActual = ", which is at version ";

    /// <summary>Null if the broker's message has another cause.</summary>
    public static VersionConflict? FindIn(string? message)
    {
        if (message?.Split(Mark) is not [_, var rest]) return null;
        bool hasActual = long.TryParse(rest.Split(BeforeActual)[^1], NumberStyles.None, CultureInfo.InvariantCulture, out long actual);
        return new VersionConflict(hasActual ? actual : null);
    }

    public string Describe(long refused) => $"version {refused} {Mark}{(Actual is null ? "" : BeforeActual)}{Actual}";
}

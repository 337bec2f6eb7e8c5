using System.Collections.Concurrent;

namespace Chronik.Client;

/// <summary>Says once for each type that a reader skips its records. A wrong type would otherwise go unnoticed. Thread-safe.</summary>
/// <param name="reader">Such as "group billing".</param>
internal sealed class SiblingLog(string reader, string topic, Action<string> inform)
{
    private readonly ConcurrentDictionary<Type, bool> _told = new();

    public void Add(SiblingException sibling)
    {
        if (_told.TryAdd(sibling.Actual, true))
            inform($"The {reader} handles {sibling.Wanted}, so it skips the records of {topic} that have the type {sibling.Actual}");
    }
}

using System.Collections.Concurrent;

namespace Chronik.Client;

/// <summary>Names each type once whose records a handler does not get. A wrong type would otherwise go unnoticed. Thread-safe.</summary>
/// <param name="reader">Such as "group billing".</param>
internal sealed class SiblingLog(string reader, string topic, Action<string> inform)
{
    private readonly ConcurrentDictionary<Type, bool> _told = new();

    public void Add(SiblingException sibling)
    {
        if (_told.TryAdd(sibling.Actual, true))
            inform($"The handler of the {reader} takes {sibling.Wanted}, and gets no record of {topic} with the type {sibling.Actual}");
    }
}

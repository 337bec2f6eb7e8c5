namespace Chronik.Metadata;

/// <summary>Finds the items that a request names more than once.</summary>
internal static class Duplicates
{
    public static HashSet<T> Of<T>(IEnumerable<T> items)
    {
        HashSet<T> seen = [];
        HashSet<T> repeated = [];
        foreach (T item in items)
            if (!seen.Add(item)) repeated.Add(item);
        return repeated;
    }
}

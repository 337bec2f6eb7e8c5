using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>Tells whether a group's topics have changed since its record was written: FNV-1a of their ids and sizes, 64 bits.</summary>
internal static class TopicsHash
{
    private const ulong Start = 14695981039346656037;
    private const ulong Prime = 1099511628211;

    /// <param name="topics">Always in the same order.</param>
    public static long Of(IEnumerable<CataloguedTopic> topics)
    {
        ulong hash = Start;
        foreach (CataloguedTopic topic in topics)
        {
            Guid id = topic.Id.Value;
            foreach (byte part in MemoryMarshal.AsBytes(new ReadOnlySpan<Guid>(in id))) hash = unchecked((hash ^ part) * Prime);
            hash = unchecked((hash ^ (uint)topic.PartitionCount) * Prime);
        }

        return unchecked((long)hash);
    }
}

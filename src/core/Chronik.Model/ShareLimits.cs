namespace Chronik.Model;

/// <summary>Limits that both the coordinators and the leaders of partitions know.</summary>
internal static class ShareLimits
{
    public const int GroupsOfPartition = 1_000;

    public const string MemoryKey = "chronik.limits.share-memory";
}

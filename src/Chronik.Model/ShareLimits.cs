namespace Chronik.Model;

/// <summary>Fixed limits that both the coordinators and the leaders of partitions know.</summary>
internal static class ShareLimits
{
    public const int GroupsOfPartition = 1_000;
}

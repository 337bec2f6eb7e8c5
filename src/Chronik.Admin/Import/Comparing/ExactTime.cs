using System.Globalization;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>
/// The setting chronik.import.exact.at, which spares most comparisons of a compacted copy. The source keeps a tombstone for
/// delete.retention.ms. So a copy that had all tombstones at some time cannot miss one before that much time has passed.
/// </summary>
internal static class ExactTime
{
    private const int TrustedPart = 2; // Of delete.retention.ms. The rest allows for machines whose clocks differ.
    private const int RenewedPart = 8;

    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>0 if the copy has no such time.</summary>
    public static long Of(ImportTopic topic) => topic.Copy?.NumberOf(ImportConfigs.ExactAt) ?? 0;

    /// <summary>True if a copy that was exact at that time cannot have missed a tombstone since.</summary>
    public static bool IsRecent(ImportTopic topic, long atMs) => atMs > 0 && Math.Abs(NowMs - atMs) < RetentionOf(topic) / TrustedPart;

    /// <summary>True if a later time is worth a change of the metadata.</summary>
    public static bool IsWorthWriting(ImportTopic topic, long atMs) => atMs - Of(topic) > RetentionOf(topic) / RenewedPart;

    /// <summary>Does nothing if the cluster's level or the user's permissions forbid it. Then the copy is compared each time.</summary>
    /// <param name="atMs">Null removes the time.</param>
    public static async Task TryWriteAsync(ImportClusters clusters, string topic, long? atMs)
    {
        if (!clusters.TakesNotes) return;
        try
        {
            await TopicSettings.AlterAsync(clusters.Target, topic, [(ImportConfigs.ExactAt, atMs?.ToString(CultureInfo.InvariantCulture))]);
        }
        catch (ClientException e) when (e.Error != KafkaError.None && (atMs is not null || !e.Error.IsRetriable()))
        {
            // Without the new time, the old one only expires sooner.
        }
    }

    private static long RetentionOf(ImportTopic topic) => topic.Original?.NumberOf(TopicConfigs.DeleteRetentionMs) ?? 0;
}

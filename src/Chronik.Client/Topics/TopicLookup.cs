using System.Globalization;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Asks a cluster what a producer needs to know about a topic.</summary>
internal static class TopicLookup
{
    /// <summary>How long an answer may be used while nothing fails.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(30);

    /// <summary>Returns null if the topic does not exist.</summary>
    public static async Task<TopicInfo?> FindAsync(KafkaCluster connections, string name)
    {
        try
        {
            MetadataResponse.MetadataResponseTopic topic = await connections.TopicAsync(name, withId: true);
            return await WithSettingsAsync(connections, new TopicInfo(name, topic.Partitions.Count)
            {
                Id = new(topic.TopicId),
                Leaders = topic.Partitions.ToDictionary(partition => partition.PartitionIndex, partition => partition.LeaderId),
            });
        }
        catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    /// <summary>Creates a missing topic, if auto.create.topics.enable and the user's permissions allow it.</summary>
    /// <exception cref="ClientException">
    /// The topic is still missing. That counts as temporary: a broker gives the same answer whether or not it is creating the topic.
    /// </exception>
    public static async Task AutoCreateAsync(KafkaCluster connections, string name)
    {
        short error = (await connections.MetadataAsync([name], create: true)).Topics[0].ErrorCode;
        if ((KafkaError)error is KafkaError.UnknownTopicOrPartition or KafkaError.TopicAuthorizationFailed)
        {
            // A user who may use the topic, but not create it, waits for someone else to do that.
            error = (await connections.MetadataAsync([name])).Topics[0].ErrorCode;
        }

        if ((KafkaError)error != KafkaError.UnknownTopicOrPartition) Refusal.ThrowIfError(name, error);
        else throw new ClientException("the topic is missing, and the broker has not created it: add it to Topics.") { IsTemporary = true };
    }

    /// <summary>Returns the topic unchanged if the broker refuses: a user who may write need not be allowed to read settings.</summary>
    private static async Task<TopicInfo> WithSettingsAsync(KafkaCluster connections, TopicInfo topic)
    {
        try
        {
            IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(connections, topic.Name);
            return topic with
            {
                MaxMessageBytes = int.TryParse(ValueOf("max.message.bytes"), CultureInfo.InvariantCulture, out int bytes) ? bytes : null,
                Compression = ValueOf("compression.type"),
                HasScheduleTarget = ValueOf(TopicSettings.ScheduleTarget) is { Length: > 0 },
                HasVersions = ValueOf("key.index") == "versions",
            };

            string? ValueOf(string name) => settings.FirstOrDefault(row => row.Name == name)?.Value;
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            return topic;
        }
    }
}

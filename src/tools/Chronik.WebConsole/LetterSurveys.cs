using System.Diagnostics;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>
/// Tells this node's replicas which records the open dead letters need, so that retention spares them. It reads letters and marks as the
/// console does, but with the permissions of the process. Thread-safe.
/// </summary>
internal sealed class LetterSurveys(ConsoleHost host)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<TopicId, Survey> _surveys = [];

    private MetadataImage Image => host.Node.Metadata;

    /// <inheritdoc cref="IDeliveryTargets.FindNeeded"/>
    public void FindNeeded(IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer)
    {
        long askedAt = Stopwatch.GetTimestamp();
        _ = Task.Run(async () => answer(await FindAsync(letterTopics, partition, from.Value, askedAt)));
    }

    private async Task<NeededByLetters> FindAsync(IReadOnlyList<string> letterTopics, TopicPartition partition, long from, long askedAt)
    {
        List<NeededRecord> needed = [];
        try
        {
            foreach (TopicImage topic in letterTopics.Select(Image.Topics.GetValueOrDefault).OfType<TopicImage>())
            {
                if (await SurveyOf(topic).FirstInAsync(partition, from, askedAt) is { } offset)
                    needed.Add(new NeededRecord(LetterMarks.GroupOf(topic.Name), new KafkaOffset(offset)));
            }
        }
        catch (Exception e) // Without an answer, the replica would never ask again.
        {
            return new([], e.Message);
        }

        return new(needed);
    }

    private Survey SurveyOf(TopicImage topic)
    {
        lock (_surveys)
        {
            if (_surveys.TryGetValue(topic.Id, out Survey? known)) return known;
            foreach (TopicId id in _surveys.Keys)
                if (!Image.TopicsById.ContainsKey(id)) _surveys.Remove(id);
            bool hasAcls = host.Access.Mode != AccessMode.Off;
            return _surveys[topic.Id] = new Survey(host, new(topic.Name, hasAcls, name => Image.Topics.GetValueOrDefault(name)?.Id));
        }
    }

    /// <summary>Answers one question at a time. All questions that were asked before a refresh began share it, and its failure.</summary>
    private sealed class Survey(ConsoleHost host, LetterNeeds needs)
    {
        private readonly Lock _lock = new();
        private Task _lastQuestion = Task.CompletedTask;
        private Task _refresh = Task.CompletedTask;
        private long _refreshBeganAt = long.MinValue;

        public Task<long?> FirstInAsync(TopicPartition partition, long from, long askedAt)
        {
            lock (_lock)
            {
                Task<long?> answer = AnswerAsync(_lastQuestion);
                _lastQuestion = answer;
                return answer;
            }

            async Task<long?> AnswerAsync(Task earlier)
            {
                await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
                if (_refreshBeganAt <= askedAt) (_refreshBeganAt, _refresh) = (Stopwatch.GetTimestamp(), RefreshAsync());
                await _refresh;
                return needs.FirstIn(partition, from);
            }
        }

        private async Task RefreshAsync()
        {
            using KafkaCluster cluster = new(new ConsoleConnector(host, InProcess.Self), ReadTimeout, CancellationToken.None);
            await needs.RefreshAsync(cluster);
        }
    }
}

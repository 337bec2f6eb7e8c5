using Chronik.Model;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>How a worker handles the jobs of a queue.</summary>
public sealed class QueueOptions
{
    /// <summary>How many jobs run at once.</summary>
    public int MaxConcurrency { get; set; } = 1;

    /// <summary>How long a job may run, from 1 second to 30 days. Then its token is cancelled, and it is delivered again.</summary>
    public TimeSpan MaxLockTime { get; set; } = ShareOptions.DefaultMaxLockTime;

    /// <summary>
    /// Whether a job begins only when all earlier jobs of its key are finished. Other keys go on. This gives the group share.ordering=key,
    /// and ten attempts unless it has a limit. If the group cannot keep order, the worker fails before its first job.
    /// </summary>
    public bool OrderByKey { get; set; }

    /// <summary>Settings for the group, such as share.delivery.count.limit. A setting that the group already has stays.</summary>
    public IDictionary<string, string> GroupSettings { get; } = new Dictionary<string, string>();

    /// <summary>Whether the worker adds the missing settings to its group. With false, a new group may skip and drop jobs.</summary>
    public bool ConfigureGroup { get; set; } = true;

    /// <exception cref="ChronikStartException">An option is out of its range.</exception>
    internal static void Check(int maxConcurrency, TimeSpan maxLockTime)
    {
        if (maxConcurrency < 1) throw new ChronikStartException($"{nameof(MaxConcurrency)} = {maxConcurrency}: use 1 or more.");
        if (maxLockTime < TimeSpan.FromSeconds(1) || maxLockTime > TimeSpan.FromDays(30))
            throw new ChronikStartException($"{nameof(MaxLockTime)} = {maxLockTime}: use 1 second to 30 days.");
    }

    /// <exception cref="ChronikStartException">An option is out of its range, or needs another one.</exception>
    internal void Check()
    {
        Check(MaxConcurrency, MaxLockTime);
        if (!ConfigureGroup && GroupSettings.Count > 0)
            throw new ChronikStartException($"{nameof(GroupSettings)} need {nameof(ConfigureGroup)} = true.");
        if (OrderByKey && GroupSettings.TryGetValue(QueueKeys.Ordering, out string? ordering) && ordering != QueueKeys.ByKey)
        {
            throw new ChronikStartException(
                $"{nameof(OrderByKey)} contradicts {QueueKeys.Ordering}={ordering} in {nameof(GroupSettings)}. Remove one of them.");
        }
    }
}

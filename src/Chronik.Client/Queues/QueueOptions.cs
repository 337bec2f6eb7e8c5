using Chronik.Model;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>How a worker handles the jobs of a queue.</summary>
public class QueueOptions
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

    /// <summary>The settings of a worker with a handler.</summary>
    /// <param name="user">For the commands in an error; null if it is unknown.</param>
    /// <exception cref="ChronikStartException">An option is out of its range, or needs another one.</exception>
    internal ShareOptions For(string topic, string group, string? user)
    {
        if (MaxConcurrency < 1) throw new ChronikStartException($"{nameof(MaxConcurrency)} = {MaxConcurrency}: use 1 or more.");
        if (MaxLockTime < TimeSpan.FromSeconds(1) || MaxLockTime > TimeSpan.FromDays(30))
            throw new ChronikStartException($"{nameof(MaxLockTime)} = {MaxLockTime}: use 1 second to 30 days.");
        if (!ConfigureGroup && GroupSettings.Count > 0)
            throw new ChronikStartException($"{nameof(GroupSettings)} need {nameof(ConfigureGroup)} = true.");
        if (OrderByKey && GroupSettings.TryGetValue(QueueKeys.Ordering, out string? ordering) && ordering != QueueKeys.ByKey)
        {
            throw new ChronikStartException(
                $"{nameof(OrderByKey)} contradicts {QueueKeys.Ordering}={ordering} in {nameof(GroupSettings)}. Remove one of them.");
        }

        bool addsAttempts = !GroupSettings.ContainsKey(QueueKeys.DeliveryLimit);
        return new(topic, group, MaxConcurrency, MaxLockTime)
        {
            HasHandler = true,
            ConfiguresGroup = ConfigureGroup,
            GroupSettings = new Dictionary<string, string>(GroupSettings),
            Order = OrderByKey ? new(group) { MayChangeGroup = ConfigureGroup, AddsAttempts = addsAttempts, User = user } : null,
            User = user,
        };
    }
}

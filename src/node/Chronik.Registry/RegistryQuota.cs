using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;
using Chronik.Security;

namespace Chronik.Registry;

/// <summary>Counts a request against the quotas of its user, as if it came from a Kafka client without a client id.</summary>
/// <param name="quotas">Null while the node starts.</param>
internal sealed class RegistryQuota(HttpContext http, QuotaManager? quotas)
{
    /// <summary>
    /// Serializers fail when the registry answers late. So the pause is limited: the user's Kafka traffic alone can use up the quota.
    /// </summary>
    private const int LongestPauseMs = 5_000;

    private readonly Client _client = HttpCaller.Of(http).Client;

    /// <summary>The name under which the request queues. Callers without a login differ only in their addresses.</summary>
    public string User => _client.Principal == Principal.Anonymous ? _client.Host : $"{_client.Principal}";

    /// <summary>Delays the request of a user who is above a quota. Refuses a large one if the pause would be too long.</summary>
    public Task PauseAsync()
    {
        // The key of the byte-rate quota that applies: a GET counts as consuming, any other request as producing.
        string bytes = HttpMethods.IsGet(http.Request.Method) ? QuotaKeys.ConsumerByteRate : QuotaKeys.ProducerByteRate;
        long pauseMs = Math.Max(Count(bytes, amount: 0), Count(QuotaKeys.RequestPercentage, amount: 0));
        if (pauseMs <= LongestPauseMs || !RequestLimits.IsLarge(http))
            return Task.Delay((int)Math.Min(pauseMs, LongestPauseMs), http.RequestAborted);
        long seconds = (pauseMs + 999) / 1000;
        http.Response.Headers.RetryAfter = $"{seconds}";
        throw new RegistryException(
            StatusCodes.Status429TooManyRequests, $"{_client.Principal} is above the quota {bytes}. Try again in {seconds} s.");
    }

    public void CountReceivedBytes(long bytes) => Count(QuotaKeys.ProducerByteRate, bytes);

    public void CountSentBytes(long bytes) => Count(QuotaKeys.ConsumerByteRate, bytes);

    public void CountRequestTime(TimeSpan time) => Count(QuotaKeys.RequestPercentage, 100 * time.TotalSeconds);

    /// <summary>Adds to the user's usage, and returns the pause that is due, in milliseconds. An amount of 0 only asks.</summary>
    private long Count(string key, double amount) =>
        quotas is { IsUsed: true } ? quotas.RecordAndGetThrottleMs(key, _client.Principal.Name, "", amount) : 0;
}

namespace Chronik.Model;

/// <summary>
/// One coordinator's part of a <see cref="MemoryAccount"/>, which all coordinators of its kind on a node share. Loading is never refused.
/// </summary>
/// <param name="account">Null for no limit.</param>
/// <param name="content">What the account counts, for messages.</param>
/// <param name="key">The setting of the limit.</param>
internal sealed class CoordinatorMemory(MemoryAccount? account, string content, string key)
{
    private long _bytes;
    private bool _isCounted;

    /// <summary>Null while there is room for a new group or id. The rest is for those that exist.</summary>
    public string? WhyNoNewcomer => account?.Admits(content, 0) == false
        ? $"the node's {content} use {account.Describe(key)}, and new ones are refused from {MemoryAccount.NewPercent} %"
        : null;

    /// <summary>Null if these further bytes fit.</summary>
    public string? WhyNoRoom(long bytes) => bytes > 0 && account?.Admits(content, bytes, percent: 100) == false
        ? $"the node's {content} use {account.Describe(key)}"
        : null;

    /// <param name="bytes">Negative to give memory back.</param>
    public void Add(long bytes)
    {
        _bytes += bytes;
        if (_isCounted) account?.Add(content, bytes);
    }

    /// <summary>Call this when the log is loaded. A coordinator that fails before that gives nothing back.</summary>
    public void BeginCounting()
    {
        _isCounted = true;
        account?.Add(content, _bytes);
    }

    public void EndCounting()
    {
        if (_isCounted) account?.Add(content, -_bytes);
        _isCounted = false;
    }
}

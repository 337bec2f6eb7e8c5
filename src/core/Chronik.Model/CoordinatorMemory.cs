using System.Runtime.InteropServices;

namespace Chronik.Model;

/// <summary>
/// One coordinator's part of a <see cref="MemoryAccount"/>, which all coordinators of its kind on a node share. Loading is never refused.
/// </summary>
/// <remarks>
/// The account counts by <see cref="MemoryOwner"/>, and keeps its last part for small owners. So an application that abandons its ids
/// locks out only itself.
/// </remarks>
/// <param name="account">Null for no limit.</param>
/// <param name="content">What the account counts, for messages.</param>
/// <param name="key">The setting of the limit.</param>
internal sealed class CoordinatorMemory(MemoryAccount? account, string content, string key)
{
    private readonly Dictionary<string, long> _byOwner = [];
    private bool _isCounted;

    /// <summary>Null while there is room for a new group or id. The rest is for those that exist.</summary>
    /// <param name="id">The new id.</param>
    /// <param name="user">Null without a login. A user's earlier ids count under their prefix once they were loaded from the log.</param>
    public string? WhyNoNewcomer(string id, string? user = null) => WhyNoMore(MemoryOwner.Of(id, user)) ?? WhyNoMore(MemoryOwner.Of(id));

    /// <summary>Null if these further bytes fit.</summary>
    public string? WhyNoRoom(string owner, long bytes) => bytes > 0 && account?.Admits(owner, bytes, percent: 100) == false
        ? $"the node's {content} use {account.Describe(key)}"
        : null;

    /// <param name="owner">See <see cref="MemoryOwner"/>.</param>
    /// <param name="bytes">Negative to give memory back.</param>
    public void Add(string owner, long bytes)
    {
        if (bytes == 0) return;
        ref long ofOwner = ref CollectionsMarshal.GetValueRefOrAddDefault(_byOwner, owner, out _);
        ofOwner += bytes;
        if (ofOwner == 0) _byOwner.Remove(owner);
        if (_isCounted) account?.Add(owner, bytes);
    }

    /// <summary>Call this when the log is loaded. A coordinator that fails before that gives nothing back.</summary>
    public void BeginCounting()
    {
        _isCounted = true;
        foreach ((string owner, long bytes) in _byOwner) account?.Add(owner, bytes);
    }

    public void EndCounting()
    {
        if (!_isCounted) return;
        _isCounted = false;
        foreach ((string owner, long bytes) in _byOwner) account?.Add(owner, -bytes);
    }

    private string? WhyNoMore(string owner) => account?.Admits(owner, 0) == false
        ? $"the node's {content} use {account.Describe(key)}, and new ones are refused from {MemoryAccount.NewPercent} %; "
            + $"those of {ClientText.Clean(owner)} use {account.UsedBy(owner)}. Let that application reuse its ids, or raise the limit"
        : null;
}

using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The limit that holds for a client.</summary>
/// <param name="Limit">The limit per second.</param>
/// <param name="SharedBy">The clients that share it: those of a user, those with a client id, or those with both.</param>
internal readonly record struct QuotaMatch(double Limit, QuotaEntity SharedBy);

/// <summary>Finds the quota of a client, the most specific one first, in Kafka's order.</summary>
internal static class QuotaRules
{
    /// <summary>The quota for a key of <see cref="QuotaKeys"/>; null when there is none.</summary>
    public static QuotaMatch? Find(SecurityImage image, string key, string user, string clientId)
    {
        if (image.Quotas.IsEmpty) return null;
        const string others = QuotaEntity.Default;
        QuotaEntity both = new(user, clientId);
        return Try(new(user, clientId), both)
            ?? Try(new(user, others), both)
            ?? Try(new(user), new(user))
            ?? Try(new(others, clientId), both)
            ?? Try(new(others, others), both)
            ?? Try(new(others), new(user))
            ?? Try(new(null, clientId), new(null, clientId))
            ?? Try(new(null, others), new(null, clientId));

        QuotaMatch? Try(QuotaEntity entity, QuotaEntity sharedBy) =>
            image.LimitOf(entity, key) is { } limit ? new QuotaMatch(limit, sharedBy) : null;
    }

    /// <summary>The connections per second that an address may open; null when there is no limit.</summary>
    public static double? FindForAddress(SecurityImage image, string address) =>
        image.LimitOf(new(null, null, address), QuotaKeys.ConnectionCreationRate)
        ?? image.LimitOf(new(null, null, QuotaEntity.Default), QuotaKeys.ConnectionCreationRate);
}

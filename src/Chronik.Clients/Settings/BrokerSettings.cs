namespace Chronik.Clients;

/// <summary>Reads and changes the settings of one broker, or the default of all brokers.</summary>
internal static class BrokerSettings
{
    /// <param name="broker">Null for the default of all brokers, which has only the settings that somebody has set.</param>
    /// <exception cref="ClientException">The broker refuses, or does not run.</exception>
    public static Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster, int? broker, bool explains = false) =>
        SettingsOwner.OfBroker(broker).ReadAsync(cluster, explains);

    /// <param name="broker">Null for the default of all brokers.</param>
    /// <param name="changes">The new values. Null resets a setting.</param>
    /// <param name="isDry">True to let the broker only check the changes.</param>
    /// <exception cref="ClientException">The broker refuses, or does not run.</exception>
    public static Task AlterAsync(
        KafkaCluster cluster, int? broker, IEnumerable<(string Name, string? Value)> changes, bool isDry = false) =>
        SettingsOwner.OfBroker(broker).AlterAsync(cluster, changes, isDry);
}

using Chronik.Gateway;
using Chronik.Groups;
using Chronik.Server.Configuration;

namespace Chronik.Server.Resources;

/// <summary>Fits the configured memory limits to the memory that the process has.</summary>
internal static class MemoryLimits
{
    /// <summary>
    /// Limits buffers to half of the available memory; the other half is for the program, partitions and metadata. If the configured limits
    /// add up to more, all are lowered by the same factor.
    /// </summary>
    /// <param name="available">The memory of the container or the machine, in bytes.</param>
    /// <param name="lowered">A log message with the new limits; null if nothing was changed.</param>
    public static ChronikOptions Fit(ChronikOptions options, long available, out string? lowered)
    {
        lowered = null;
        GatewayLimits limits = options.Gateway.Limits;
        long requests = limits.EffectiveRequestMemory;
        long sum = requests + limits.MaxAnswerMemory + options.Groups.Memory.MaxBytes + options.Storage.WalQueueBytes;
        double factor = available / 2.0 / sum;
        if (factor >= 1) return options;
        requests = Lower(requests);
        limits = limits with
        {
            MaxRequestMemory = requests,
            MaxRequestBytes = (int)Math.Min(limits.MaxRequestBytes, requests / 2),
            MaxAnswerMemory = Lower(limits.MaxAnswerMemory),
        };
        ChronikOptions fitting = options with
        {
            Gateway = options.Gateway with { Limits = limits },
            Groups = options.Groups with { Memory = new GroupMemory(Lower(options.Groups.Memory.MaxBytes)) },
            Storage = options.Storage with
            {
                WalQueueBytes = Lower(options.Storage.WalQueueBytes),
                TailBytes = Math.Min(options.Storage.TailBytes, available / 16), // They belong to the partitions' half.
            },
        };
        lowered = $"the memory limits add up to {sum} bytes, more than half of the {available} bytes that this process may use. They are "
            + $"lowered: {GatewayLimits.Section}.max-request-memory = {requests}, {GatewayLimits.Section}.max-request-bytes = "
            + $"{limits.MaxRequestBytes}, {GroupMemory.Key} = {fitting.Groups.Memory.MaxBytes}, chronik.storage.wal-queue-bytes = "
            + $"{fitting.Storage.WalQueueBytes}, the memory for responses = {limits.MaxAnswerMemory}";
        return fitting;

        long Lower(long bytes) => (long)(bytes * factor);
    }
}

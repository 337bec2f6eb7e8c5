namespace Chronik.Storage;

/// <summary>Tells errors by which a disk has lost data from those that say nothing about the data, such as a lack of handles.</summary>
internal static class ReadErrors
{
    // .NET puts the system's number into HResult.
    private const int InputOutput = 5;
    private const int LinuxMediumError = 61; // ENODATA
    private const int LinuxWrongChecksum = 74; // EBADMSG
    private const int LinuxCorruptStructure = 117; // EUCLEAN
    private const int WindowsWrongCrc = unchecked((int)0x80070017);
    private const int WindowsSectorNotFound = unchecked((int)0x8007001B);
    private const int WindowsReadFault = unchecked((int)0x8007001E);
    private const int WindowsWrongChecksum = unchecked((int)0x80070143);
    private const int WindowsHardwareError = unchecked((int)0x800701E3);
    private const int WindowsDeviceError = unchecked((int)0x8007045D);
    private const int WindowsFileCorrupt = unchecked((int)0x80070570);

    public static bool IsLoss(IOException failure) => failure.HResult switch
    {
        InputOutput => true,
        LinuxMediumError or LinuxWrongChecksum or LinuxCorruptStructure => OperatingSystem.IsLinux(),
        WindowsWrongCrc or WindowsSectorNotFound or WindowsReadFault or WindowsWrongChecksum => true,
        WindowsHardwareError or WindowsDeviceError or WindowsFileCorrupt => true,
        _ => false,
    };
}

/* The labels of memory, disks, network cards, and PCI and USB devices. */
#include "hardware/discover_internal.h"

#include "base/mem.h"

#include <fnmatch.h>
#include <string.h>

#define PCI_CLASSES "0x@(03|0b40|12)*" /* display controllers, coprocessors, accelerators */
#define USB_CLASSES "@(0e|ef|fe|ff)"   /* video, miscellaneous, application-specific, vendor-specific */
#define USB_CLASS_PER_INTERFACE "00"
#define PCI_VENDOR_MELLANOX "0x15b3"
#define POSITIVE "[1-9]*"

static void scan_pci_device(const struct hardware_scan *scan, const char *dir)
{
    struct hardware_line class = hardware_read(scan, dir, "class"),
                         vendor = hardware_read(scan, dir, "vendor");
    hardware_put_if(scan, !strcmp(vendor.text, PCI_VENDOR_MELLANOX), "rdma.capable");
    if (fnmatch(PCI_CLASSES, class.text, FNM_EXTMATCH) != 0 || !*vendor.text)
        return;
    mem_auto char *name = mem_printf("pci-%.4s_%s", class.text + strlen("0x"), vendor.text + strlen("0x"));
    hardware_put(scan, "true", "%s.present", name);
    if (*hardware_read(scan, dir, "sriov_totalvfs").text)
        hardware_put(scan, "true", "%s.sriov.capable", name);
}

static void scan_usb_device(const struct hardware_scan *scan, const char *dir)
{
    struct hardware_line vendor = hardware_read(scan, dir, "idVendor"),
                         product = hardware_read(scan, dir, "idProduct");
    if (!*vendor.text || !*product.text)
        return;
    bool per_interface = !strcmp(hardware_read(scan, dir, "bDeviceClass").text, USB_CLASS_PER_INTERFACE);
    mem_auto char *pattern = mem_printf("%s/%s", dir, per_interface ? "*/bInterfaceClass" : "bDeviceClass");
    hardware_paths_auto glob_t classes = hardware_find(scan, pattern);
    for (size_t i = 0; i < classes.gl_pathc; i++) {
        struct hardware_line class = hardware_read(scan, "", classes.gl_pathv[i]);
        if (!fnmatch(USB_CLASSES, class.text, FNM_EXTMATCH))
            hardware_put(scan, "true", "usb-%s_%s_%s.present", class.text, vendor.text, product.text);
    }
}

void hardware_scan_devices(const struct hardware_scan *scan)
{
    hardware_put_if(scan, hardware_count(scan, "/sys/bus/node/devices/*") > 1, "memory-numa");
    hardware_put_if(scan, hardware_count(scan, "/sys/bus/nd/devices/*") > 0, "memory-nv.present");
    hardware_put_if(scan, hardware_any(scan, "/sys/bus/nd/devices/*/devtype", "nd_dax"), "memory-nv.dax");
    hardware_put_if(scan, hardware_any(scan, "/sys/block/*/queue/rotational", "0"),
                    "storage-nonrotationaldisk");
    hardware_put_if(scan, hardware_any(scan, "/sys/class/net/*/device/sriov_totalvfs", POSITIVE),
                    "network-sriov.capable");
    hardware_put_if(scan, hardware_any(scan, "/sys/class/net/*/device/sriov_numvfs", POSITIVE),
                    "network-sriov.configured");
    hardware_put_if(
        scan, hardware_count(scan, "/sys/module/ib_uverbs") && hardware_count(scan, "/sys/module/rdma_ucm"),
        "rdma.available");

    hardware_paths_auto glob_t pci = hardware_find(scan, "/sys/bus/pci/devices/*");
    for (size_t i = 0; i < pci.gl_pathc; i++)
        scan_pci_device(scan, pci.gl_pathv[i]);
    hardware_paths_auto glob_t usb = hardware_find(scan, "/sys/bus/usb/devices/*");
    for (size_t i = 0; i < usb.gl_pathc; i++)
        scan_usb_device(scan, usb.gl_pathv[i]);
}

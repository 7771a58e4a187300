package platform

import (
	"fmt"
	"slices"
	"strings"
)

// Security identifiers of Windows accounts.
const (
	everyoneSID       = "S-1-1-0"
	systemSID         = "S-1-5-18"
	administratorsSID = "S-1-5-32-544"
	installerSID      = "S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464" // TrustedInstaller, which owns C:\

	// serviceSID identifies the account "NT SERVICE\sluice". Windows derives it from the SHA-1 hash of the service's name, so it
	// is the same on every machine, and a site can join before the service is installed. "sc showsid sluice" prints it.
	serviceSID = "S-1-5-80-1288017535-95696226-433166439-2265323243-929133565"
)

// An ownedFolder is a Windows folder and the SID of its owner.
type ownedFolder struct{ path, owner string }

// checkFolderOwners returns an error for the first folder whose owner the account user cannot trust. An owner can always
// change a folder's access control list, and so replace anything below the folder, however private that is. accountName turns
// a SID into a name for the error.
func checkFolderOwners(folders []ownedFolder, user string, accountName func(sid string) string) error {
	for _, f := range folders {
		if !trustsOwner(user, f.owner) {
			return fmt.Errorf("the folder %s belongs to %s, who could replace the files below it; use another folder, "+
				`or check its content and make it private, as "sluice guide windows" shows`, f.path, accountName(f.owner))
		}
	}
	return nil
}

// trustsOwner reports whether owner is the user, the service, or an account that controls the machine anyway. It also accepts
// a file system without owners, such as FAT, which reports none or Everyone. Perm shows that its files are not private.
func trustsOwner(user, owner string) bool {
	const ofMachineOrDomain, administrator, domainAdmins = "S-1-5-21-", "-500", "-512"
	if strings.HasPrefix(owner, ofMachineOrDomain) && (strings.HasSuffix(owner, administrator) || strings.HasSuffix(owner, domainAdmins)) {
		return true
	}
	return slices.Contains([]string{user, serviceSID, systemSID, administratorsSID, installerSID, everyoneSID, ""}, owner)
}
